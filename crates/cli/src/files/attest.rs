//! `jurat attest`

mod attestor;
pub(crate) mod interruption;
pub(crate) mod printing;

use std::{
    cell::OnceCell,
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, Ordering},
};

use clap::{Args, builder::NonEmptyStringValueParser};
pub(crate) use jurat_attest::receipts::add_signatures;
use jurat_attest::{
    Anchor, Attester, Batch, Claim, Council, Event, Files, Photo, Signer, Trust, Warning,
    nodes::{first_node_in, with_spares},
};

use crate::{
    Failure,
    files::readers_view,
    shared::{
        confirmation::{can_ask, confirm},
        context::{Context, TIMEOUT},
        defaults::TypedNode,
        files,
        keys::{passphrase::PassphraseArguments, public_key::PublicKey, signer},
        output::Output,
        signers,
    },
};
pub(crate) use attestor::{Attestor, attest_one};
pub(crate) use printing::Attested;
use printing::Printer;

/// The default predicate type: the attestor vouches for these files.
pub(crate) const DEFAULT_PREDICATE_TYPE: &str = jurat_verify::PLAIN_TYPE;

/// Sign and log files or photos, or correct their captions, and write the receipts
///
/// The log shows for ever: each file's SHA-256 digest and a hash of its name, the caption or predicate, and the
/// attestor's name and key. The content of the files is not sent. With --private, the log shows only the attestor
/// and the time.
#[derive(Debug, Args)]
#[command(after_help = "Example, after 'jurat use URL --key ana.key': jurat attest report.pdf\n\
    writes the receipt to report.pdf.jurat, which 'jurat verify' checks. A second attestor or\n\
    log gets report.pdf.KEYID.jurat. Attesting again updates a receipt only if you have a history or\n\
    policy, and keeps any added cosignatures. After an interruption, run the command again. Only\n\
    a command that is killed, is interrupted twice or loses its terminal leaves temporary files,\n\
    .jurat-*, which can be deleted.\n\n\
    Example: jurat attest --manifest photos\n\
    attests a folder as a unit. Keep photos.jurat.json and its receipt: 'jurat verify photos' needs\n\
    both.\n\n\
    Example: jurat attest --photo a.jpg --rendition a-640.jpg --url https://images.example/2026/\n\
    logs one statement for both sizes, which 'jurat find --similar' finds from a copy.")]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct Arguments {
    /// Files, digests as [NAME@]sha256:HEX, or - for standard input; with -r, --manifest or --private also directories
    #[arg(value_name = "FILE", required_unless_present_any = ["dsse", "checksums"])]
    files: Vec<PathBuf>,
    /// Attest the digests in a list such as SHA256SUMS; a line fails if its file is at hand, and differs
    #[arg(long, value_name = "FILE", conflicts_with = "dsse")]
    checksums: Option<PathBuf>,
    /// Keep the statement in FILE.jurat.json and log its digest: for a whole folder, or a large predicate
    #[arg(long, conflicts_with = "dsse")]
    manifest: bool,
    /// Like --manifest, with a random salt: only those who have the manifest can tell what was attested. Nobody can make
    /// it again, so back it up
    #[arg(long, conflicts_with = "dsse")]
    private: bool,
    /// Publish files although they were attested with --private
    #[arg(long, conflicts_with_all = ["dsse", "private"])]
    public: bool,
    /// Log a perceptual hash, so that readers can find the picture from a copy. The hash is public and reveals the
    /// picture's outlines. Works with --finding too
    #[arg(long, conflicts_with_all = ["dsse", "checksums"])]
    photo: bool,
    /// Another size of the photo, which shares its statement; repeat it for up to 16
    #[arg(long, value_name = "FILE", requires = "photo", conflicts_with_all = ["dsse", "checksums"])]
    rendition: Vec<PathBuf>,
    /// The URL prefix under which you serve the photo's files, so that readers can compare their copies; implies --names
    #[arg(long, value_name = "PREFIX", requires = "photo", conflicts_with_all = ["dsse", "checksums"])]
    url: Option<String>,
    /// Skip a name at any depth, such as '*.tmp', or a path relative to the given or current directory
    #[arg(long, value_name = "PATTERN", conflicts_with = "dsse")]
    exclude: Vec<String>,
    /// Attest every file in the directories except receipts, links, hidden files, recycle bins, thumbnails, secret keys and withdrawn files
    #[arg(short, long)]
    recursive: bool,
    /// For loops and scheduled jobs: skip a withdrawn file and a receipt beside its file, and never bring back a replaced caption or replace a colleague's correction; implied by -r and --checksums
    #[arg(long, conflicts_with_all = ["dsse", "print_dsse"])]
    routine: bool,
    /// Vouch for a file that you or your federation have withdrawn, or for a manifest that lists one
    #[arg(long, conflicts_with_all = ["dsse", "routine", "checksums", "finding"])]
    vouch_again: bool,
    /// Sign the changed files in a folder, and settle the loss of missing ones; otherwise they fail the run
    #[arg(long, conflicts_with = "dsse")]
    accept_changes: bool,
    /// Refuse a changed file that is named by itself or in a list, as a run over a folder does
    #[arg(long, conflicts_with = "dsse")]
    refuse_changed: bool,
    /// The attestor's key file, the public half of a key in ssh-agent, or a node's directory; with --dsse the signer's
    /// vkey, if the envelope's keyid is not a vkey
    #[arg(short = 'k', long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// The node to submit to, such as http://127.0.0.1:8100. Fails over to the next --node, then to the
    /// nodes in --policy
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
    /// Where the receipt goes; for several files, a directory [default: beside each file]
    #[arg(short, long, alias = "output", value_name = "PATH", conflicts_with = "print_dsse")]
    out: Option<PathBuf>,
    /// Publish the files' names, for ever, instead of their hashes
    #[arg(long, conflicts_with = "dsse", overrides_with = "no_names")]
    names: bool,
    /// Leave out even the hashes of the names, with which anyone can test a guess
    #[arg(long, conflicts_with = "dsse")]
    no_names: bool,
    /// The predicate type, a URI
    #[arg(long = "type", value_name = "URI", default_value = DEFAULT_PREDICATE_TYPE)]
    predicate_type: String,
    /// The predicate, a JSON object that says what is attested, or @FILE to read it from a file; public for ever
    #[arg(long, value_name = "JSON")]
    predicate: Option<String>,
    /// A description that readers see with the verdict; replaces your or a colleague's earlier caption
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["predicate", "dsse"])]
    caption: Option<String>,
    /// Dispute the files; readers who trust you see this text with the verdict
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["caption", "predicate", "dsse"], value_parser = NonEmptyStringValueParser::new())]
    finding: Option<String>,
    /// Check the receipts against this policy before writing them
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Check the receipts against this history of the council before writing them
    #[arg(short = 'c', long, value_name = "COUNCIL.json", conflicts_with = "policy")]
    council: Option<PathBuf>,
    /// Print the DSSE envelopes, one per line, instead of submitting them
    #[arg(long)]
    print_dsse: bool,
    /// Submit DSSE envelopes signed elsewhere. A single receipt goes to FILE.jurat; several are named after their
    /// subjects
    #[arg(long, value_name = "FILE", conflicts_with_all = ["files", "print_dsse", "recursive"])]
    dsse: Option<PathBuf>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

impl Arguments {
    const fn writes_manifests(&self) -> bool {
        self.manifest || self.private
    }

    /// Returns true if a person decides about a withdrawn file, which a script would get refused.
    fn asks_to_vouch_again(&self) -> bool {
        let is_alone = self.files.len() == 1 && !self.recursive && !self.routine && self.checksums.is_none();
        is_alone && !self.vouch_again && can_ask()
    }

    /// Describes the flags that have no effect with the others.
    fn idle_flags(&self) -> impl Iterator<Item = String> {
        let has_folder = (self.recursive || self.no_names) && self.files.iter().any(|path| path.is_dir());
        let is_whole = has_folder && self.writes_manifests();
        let (is_signed, signed) = (self.dsse.is_some(), "the envelopes are signed already");
        let flags = [
            (self.recursive && !has_folder, "-r", "none of these is a directory"),
            (self.recursive && is_whole, "-r", "a folder gets one manifest for all its files"),
            (
                self.no_names && is_whole,
                "--no-names",
                "a folder's manifest has the names, and the log gets none",
            ),
            (is_signed && self.predicate.is_some(), "--predicate", signed),
            (is_signed && self.predicate_type != DEFAULT_PREDICATE_TYPE, "--type", signed),
        ];
        flags
            .into_iter()
            .filter(|(is_idle, ..)| *is_idle)
            .map(|(_, flag, why)| format!("{flag} has no effect: {why}"))
    }

    fn signer(&self, context: &Context) -> Result<Signer, Failure> {
        signer::open(context.attestor_key(self.key.as_ref())?, &self.passphrase)
    }

    fn files(&self) -> Result<Files, Failure> {
        let mut files = Files::new(files::with_input_hashed(&self.files)?);
        files.checksums.clone_from(&self.checksums);
        files.recursive = self.recursive;
        files.exclude.clone_from(&self.exclude);
        files.out.clone_from(&self.out);
        files.accepts_changes = self.accept_changes;
        files.refuses_changes = self.refuse_changed;
        Ok(files)
    }

    fn claim(&self, context: &Context, output: Output) -> Result<Claim, Failure> {
        let mut claim = if let Some(caption) = &self.caption {
            warn_of_file_name("--caption", caption, output);
            Claim::caption(caption)
        } else if let Some(finding) = &self.finding {
            warn_of_file_name("--finding", finding, output);
            Claim::finding(finding)
        } else if let Some(predicate) = &self.predicate {
            read_predicate(predicate)?
        } else {
            Claim::plain()
        };

        if self.routine {
            claim = claim.routine();
        }
        if self.public {
            claim = claim.public();
        }
        if self.vouch_again || self.asks_to_vouch_again() {
            claim = claim.vouch_again();
        }
        let takes_default = !self.no_names && !self.writes_manifests();
        if self.names || (takes_default && context.settings().names) {
            claim = claim.with_names();
        }
        if self.no_names {
            claim = claim.without_names();
        }
        if self.manifest {
            claim = claim.in_manifest();
        }
        if self.private {
            claim = claim.private();
        }
        if self.photo {
            let photo = self.rendition.iter().fold(Photo::new(), Photo::rendition);
            claim = claim.photo(self.url.iter().fold(photo, |photo, url| photo.published_under(url)));
        }
        Ok(claim.of_type(&self.predicate_type))
    }

    fn council(&self, context: &Context, anchor: Option<Anchor>) -> Result<Council, Failure> {
        let Some(anchor) = anchor else {
            return context.council(&context.nodes(&self.node)?, None);
        };
        let named = context.nodes_if_any(&self.node);
        let nodes = match &named {
            Some(nodes) => nodes.clone(),
            None => first_node_in(&anchor)
                .map_err(|failure| failure.map(|reason| reason + ": give --node, or run 'jurat use URL'"))?,
        };
        if named.is_none() {
            context.check_source(nodes.as_ref(), None)?;
        }
        let client = with_spares(context.client(&nodes, TIMEOUT)?, &anchor)?;
        Ok(Council::at(context.location_of(&client)?, Some(context.remembering(anchor))))
    }
}

/// Reads `--predicate`: JSON, or the name of a file with or without `@`.
fn read_predicate(typed: &str) -> Result<Claim, Failure> {
    let typed = typed.trim_start_matches('\u{feff}').trim();
    let is_file = !typed.starts_with('{') && Path::new(typed).exists();
    let file = typed.strip_prefix('@').or(is_file.then_some(typed)).map(Path::new);
    file.map_or_else(|| Ok(Claim::predicate(typed)), Claim::predicate_in)
}

/// Warns of a text like `@FILE`, which only `--predicate` reads. Elsewhere it may be someone's handle, so it stays as it is.
pub(crate) fn warn_of_file_name(flag: &str, text: &str, output: Output) {
    if text.strip_prefix('@').is_some_and(|path| Path::new(path).is_file()) {
        output.complain(&format!(
            "{flag} takes the words {text} as they are; for the content of that file, write {flag} \"$(cat FILE)\""
        ));
    }
}

pub(crate) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    if arguments.dsse.is_none() {
        // A missing key is reported before any node is asked.
        context.attestor_key(arguments.key.as_ref())?;
    }
    let anchor = signers::read(arguments.policy.as_deref(), arguments.council.as_deref(), None)?;
    output.complain_of(arguments.idle_flags());

    let printer = Printer::new(output, arguments.recursive, arguments.private);
    let result = if arguments.print_dsse {
        print_envelopes(context, arguments, &printer, output)
    } else {
        if arguments.writes_manifests() {
            // A node of another log must leave no manifest behind.
            context.check_nodes()?;
        }
        let council = arguments.council(context, anchor)?;
        submit(context, arguments, &council, &printer, output)
    };
    printer.finish();
    result
}

/// Returns the signers that the user's settings trust in a council's log. Settings that can't be read stop no writer, and
/// trust nobody.
fn trust(context: &Context, council: &Council) -> Trust {
    let settings = context.settings();
    let pinned = council.pinned().and_then(|anchor| settings.pin_of(&anchor, false).ok()?);
    // Signers that were named before any log was pinned count in all.
    let pin = pinned.map(|(_, pin)| pin).or(settings.pins.first().filter(|pin| !pin.names_log()));
    let Some(pin) = pin else { return Trust::new(council) };
    let keys = pin.trusted_keys.iter().filter_map(|key| PublicKey::read(key).ok());
    let trust = keys.fold(Trust::new(council), |trust, public| trust.key(&public.key));
    pin.trusted_federations.iter().cloned().fold(trust, Trust::federation)
}

fn print_envelopes(
    context: &Context,
    arguments: &Arguments,
    printer: &Printer,
    output: Output,
) -> Result<(), Failure> {
    let signer = arguments.signer(context)?;
    let claim = arguments.claim(context, output)?;
    Batch::sign_only(&signer, &arguments.files()?, &claim, &|event| printer.print(event), |attestation| {
        output.print(&attestation.to_envelope());
    })
}

/// Returns a warning if a request to enrol lies beside the key, and no admin has submitted it.
fn open_enrolment(
    context: &Context,
    arguments: &Arguments,
    signer: &Signer,
    council: &Council,
) -> Option<String> {
    let request = context.attestor_key(arguments.key.as_ref()).ok()?.with_extension("enrol");
    if arguments.private || !request.is_file() {
        return None;
    }
    let federation = Attester::new(signer.clone(), council.clone()).federation().ok()?;
    federation.is_none().then(|| {
        format!(
            "your key is not enrolled yet: readers of your federation won't count what you attest before an admin submits {}",
            request.display()
        )
    })
}

fn submit(
    context: &Context,
    arguments: &Arguments,
    council: &Council,
    printer: &Printer,
    output: Output,
) -> Result<(), Failure> {
    let has_screenshot = AtomicBool::new(false);
    let on_event = |event| {
        has_screenshot.fetch_or(matches!(event, Event::Warning(Warning::Screenshot(_))), Ordering::Relaxed);
        printer.print(event);
    };

    let opened = OnceCell::new();
    let batch = if let Some(path) = &arguments.dsse {
        let vkey = arguments.key.as_deref().map(|key| PublicKey::read(key)?.into_attestor()).transpose()?;
        Batch::of_envelopes(path, vkey.as_ref(), arguments.out.as_deref(), &on_event)?
    } else {
        let signer = arguments.signer(context).map(|signer| opened.get_or_init(|| signer))?;
        let trust = trust(context, council);
        Batch::of_files(signer, &arguments.files()?, &arguments.claim(context, output)?, &trust, &on_event)?
    };

    if batch.count() > 1 {
        interruption::watch(batch.pause());
    }
    let submitted = batch.submit_if(council, |warnings| {
        context.check_nodes()?;
        let enrolment = opened.get().and_then(|signer| open_enrolment(context, arguments, signer, council));
        let awaits_enrolment = enrolment.is_some();
        output.complain_of(enrolment);
        let mut risks: Vec<_> = warnings.iter().filter_map(|it| revival_in(it, arguments)).collect();
        let corrects_nothing = warnings.iter().any(|warning| matches!(warning, Warning::NotEnrolled { .. }));
        if arguments.caption.is_some() && (awaits_enrolment || corrects_nothing) {
            risks.push(
                "The caption will be logged as yours alone, and a later enrolment won't change that.".into(),
            );
        }
        if has_screenshot.load(Ordering::Relaxed) {
            risks.push("The finding will be logged for the whole picture, uncropped.".into());
        }
        if risks.is_empty() { Ok(()) } else { confirm(&risks.join("\n")) }
    });
    let (files, paths) = printer.sum_up();
    if let Some(signer) = opened.into_inner()
        && arguments.caption.is_some()
    {
        readers_view::after_caption(&Attester::new(signer, council.clone()), &files, &paths, output);
    }
    submitted
}

/// Describes the earlier decision that a statement would undo.
fn revival_in(warning: &Warning, arguments: &Arguments) -> Option<String> {
    match warning {
        Warning::VouchesAgain { .. } | Warning::NotChecked { .. } if !arguments.vouch_again => {
            Some(format!("{warning}."))
        }
        Warning::OldCaption { .. } => Some("Readers will see the old caption again.".into()),
        _ => None,
    }
}
