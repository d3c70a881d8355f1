//! Data about a council for the browser pages.

use data_encoding::BASE64;
use jurat_client::registry_json::KeyShown;
use jurat_council::{CouncilHistory, GenesisError};
use jurat_engine::Cosigners;
use jurat_log::Policy;
use jurat_pages::EpochPolicy;
use jurat_pbft::Epoch;
use jurat_trust::{KeyBytes, Voucher};
use serde::Serialize;

/// The start of the element before which the settings are inserted.
const POLICY_ELEMENT: &str = "<meta name=\"jurat-policy\"";
/// The part of a page's content security policy to which further origins are added.
const OWN_ORIGIN: &str = "connect-src 'self'";

/// Everything that is built into a page.
#[derive(Debug, Default, Serialize)]
pub struct PageSettings {
    #[serde(skip)]
    policies: Vec<EpochPolicy>,
    /// The council's history, which lets the page follow later epochs.
    history: Option<String>,
    /// The text of a policy whose outside witnesses are required on top of that history.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub witnesses: Option<String>,
    /// Time at which the page was made, in RFC 3339.
    pub made: Option<String>,
    /// URL at which readers may look things up, or `.` for the page's own folder.
    pub log: Option<String>,
    /// URLs to which the page turns if that one is silent, stale or can't prove its answer.
    pub spare_logs: Vec<String>,
    /// Tag of the language that goes before the browser's.
    pub language: Option<String>,
    /// Tables of texts, which add to those in the page.
    pub tables: Vec<serde_json::Value>,
    /// Origins besides the page's own from which a link may load files.
    pub files_from: Vec<String>,
    /// True if the page trusts every federation that the log proves to be seated or admitted.
    admitted: bool,
    /// The keys that the page knows.
    pub attestors: Vec<PinnedAttestor>,
    /// The federations whose attestors the page knows.
    pub federations: Vec<PinnedFederation>,
}

/// A key that a page knows.
#[derive(Debug, Serialize)]
pub struct PinnedAttestor {
    /// The public key, which alone decides whether a signer matches.
    pub key: KeyBytes,
    /// The key with its name, if it was given with one.
    pub vkey: Option<String>,
    /// The name that the page's maker chose for readers.
    pub label: Option<String>,
    /// The registry's record of the key when the page was made.
    pub standing: Option<KeyShown>,
}

/// A federation as it was when a page was made.
#[derive(Debug, Serialize)]
pub struct PinnedFederation {
    /// The federation, and whether the council admitted it.
    #[serde(flatten)]
    pub federation: Voucher,
    /// Time up to which the keys are known, in RFC 3339.
    pub as_of: Option<String>,
    /// Size of the log from which the keys are known.
    pub log_size: u64,
    /// The federation's attestors, including retired ones.
    pub keys: Vec<PinnedKey>,
}

/// A federation's attestor, with the part of the log for which the federation vouches.
#[derive(Debug, Clone, Serialize)]
pub struct PinnedKey {
    /// The key and its standing.
    #[serde(flatten)]
    pub shown: KeyShown,
    /// Index of the operation that enrolled it.
    pub enrolled_index: Option<u64>,
    /// Index of the operation that revoked it.
    pub retired_index: Option<u64>,
}

impl PageSettings {
    /// Creates the settings of a page that trusts the members of each epoch.
    #[must_use]
    pub fn of_history(history: &CouncilHistory) -> Self {
        // A verified history has a policy for each epoch.
        let policies = policies_of(history).unwrap_or_default();
        Self { policies, history: Some(history.to_json()), ..Self::default() }
    }

    /// Creates the settings of a page that trusts one policy.
    #[must_use]
    pub fn of_policy(policy: &Policy) -> Self {
        Self { policies: vec![EpochPolicy { policy: policy.to_bytes(), end: None }], ..Self::default() }
    }

    /// Creates the settings of a page that trusts the same signers as a node.
    pub fn of_cosigners(cosigners: &Cosigners) -> Self {
        match cosigners {
            Cosigners::Council(history) => {
                let history = history.borrow().clone();
                Self::of_history(&history)
            }
            Cosigners::Policy(policy) => Self::of_policy(policy),
        }
    }

    /// Lets readers look things up at a URL.
    #[must_use]
    pub fn with_log(self, url: &str) -> Self {
        Self { log: Some(url.into()), ..self }
    }

    /// Makes the page ask the node that serves it, and trust the council's federations.
    #[must_use]
    pub fn served_by_node(self) -> Self {
        Self { admitted: true, ..self.with_log(".") }
    }

    /// Returns the page that checks files. It can connect only to its own origin, its logs' and those of its files.
    #[must_use]
    pub fn verify_page(&self) -> String {
        let urls = self.log.iter().chain(&self.spare_logs).chain(&self.files_from);
        let mut allowed = vec![OWN_ORIGIN.to_owned()];
        for url in urls.filter(|url| *url != ".") {
            let origin = url.split('/').take(3).collect::<Vec<_>>().join("/");
            if !allowed.contains(&origin) {
                allowed.push(origin);
            }
        }

        let page = self.insert_into(&jurat_pages::verify_page(&self.policies));
        page.replacen(OWN_ORIGIN, &allowed.join(" "), 1)
    }

    /// Returns the front page of a node.
    pub fn node_page(&self) -> String {
        self.insert_into(&jurat_pages::node_page(&self.policies))
    }

    fn insert_into(&self, page: &str) -> String {
        // Base64 keeps labels and names from ending the element.
        let content = BASE64.encode(&serde_json::to_vec(self).unwrap_or_default());
        page.replacen(
            POLICY_ELEMENT,
            &format!("<meta name=\"jurat-page\" content=\"{content}\">{POLICY_ELEMENT}"),
            1,
        )
    }
}

/// Returns the policy of each epoch, beginning with the first.
pub fn policies_of(history: &CouncilHistory) -> Result<Vec<EpochPolicy>, GenesisError> {
    let ends = history.steps().iter().map(|step| Some((step.size.value(), *step.root.as_bytes())));
    let mut policies = Vec::new();
    for (epoch, end) in (0..).map(Epoch).zip(ends.chain([None])) {
        if let Some(policy) = history.policy_of(epoch)? {
            policies.push(EpochPolicy { policy: policy.to_bytes(), end });
        }
    }
    Ok(policies)
}
