//! The standing of an attestor's key: who vouches for it, and whether it was revoked.

use jurat_api::{counts, registry_json::KeyShown};
use jurat_text::printable;
use jurat_trust::{Status, Voucher};
use serde::{Serialize, Serializer, ser::Error as _};

use crate::rules::withdrawal::NODES_WORD;

/// The standing of the key that attested, as `--json` prints it.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(transform = jurat_api::schema::without_nulls))]
#[expect(clippy::struct_excessive_bools, reason = "each is a field of the JSON")]
#[non_exhaustive]
pub struct AttestorKey {
    /// The registry's record of the key.
    #[serde(flatten, serialize_with = "without_nulls")]
    pub shown: KeyShown,
    /// The size of the log from which this is known.
    pub log_size: u64,
    /// Time at which the log had this size. Nothing is known about later entries.
    pub as_of: String,
    /// False if this is only a node's word.
    pub proven: bool,
    /// True if a thief may have signed: the attestation is not known to be older than the claimed time of theft, or the
    /// key revoked itself without naming one.
    pub signed_after_theft: bool,
    /// True if the attestation was logged before the key joined its federation, which therefore doesn't vouch for it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub enrolled_later: bool,
    /// True if the attestation was logged after the federation was dissolved, suspended or quarantined, so that it
    /// doesn't vouch for it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub federation_ended: bool,
}

fn without_nulls<S: Serializer>(shown: &KeyShown, serializer: S) -> Result<S::Ok, S::Error> {
    let fields = serde_json::to_value(shown).map_err(S::Error::custom)?;
    serializer.collect_map(fields.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null()))
}

/// Describes a federation by its id, since its name is its own choice.
pub fn describe_federation(federation: &Voucher) -> String {
    let Voucher { id, status, .. } = federation;
    let admission = match (federation.on_council, federation.admitted) {
        (true, _) => "on the council",
        (false, true) => "admitted by the council",
        (false, false) => "NOT admitted by the council",
    };
    if *status == Status::Active {
        format!("{id} ({admission})")
    } else {
        format!("{id} ({admission}, {status})")
    }
}

impl AttestorKey {
    const fn source(&self) -> &'static str {
        if self.proven { "" } else { NODES_WORD }
    }

    fn voucher(&self) -> Option<String> {
        let federation = describe_federation(self.shown.federation.as_ref()?);
        Some(if self.enrolled_later {
            format!("no federation; the key later joined {federation}")
        } else if self.federation_ended {
            format!("no federation; this was logged after the end of {federation}")
        } else {
            federation
        })
    }

    /// Names the kind of revocation, as it bears on the attestation.
    fn label(&self) -> &'static str {
        match (self.signed_after_theft, self.shown.stolen_since.is_some()) {
            (true, _) => "STOLEN KEY",
            (false, true) => "REVOKED KEY",
            (false, false) if self.shown.standing == "in-grace" => "expiring key",
            (false, false) => "RETIRED KEY",
        }
    }

    /// Describes the standing in lines of a verdict, each with its label.
    pub fn lines(&self) -> Vec<(&'static str, String)> {
        let source = self.source();
        let known =
            format!("as of {}, when the log had {}{source}", self.as_of, counts::entries(self.log_size));
        let voucher = self.voucher().unwrap_or_else(|| "no federation".into());

        let standing = match self.shown.revocation_in_words() {
            None => ("key", format!("not revoked {known}")),
            Some(words) if self.signed_after_theft => {
                (self.label(), format!("{words}; a thief may have signed this; {known}"))
            }
            Some(words) => {
                (self.label(), format!("{words}; ordered before that, so it stays valid; {known}"))
            }
        };
        vec![("vouched by", format!("{voucher}{source}")), standing]
    }

    /// Describes the standing in notes for a row of a list.
    pub(crate) fn notes(&self) -> impl Iterator<Item = String> {
        let label = self.label();
        let revocation =
            self.shown.revocation_in_words().map(|words| format!("{label}: {}", printable(&words)));
        let source = self.source();
        let notes = self.voucher().into_iter().chain(revocation);
        notes.map(move |note| format!("{note}{source}"))
    }
}
