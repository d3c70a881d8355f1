//! Things that an attestor should know, although they stop nothing.

use std::path::PathBuf;

use jurat_text::{Command, names::shown};
use jurat_verify::rules::shortened;

use crate::{Digest, Failure, FederationId, Vkey};

/// Maximum number of changed or missing files that one warning names.
pub(crate) const MAX_NAMED: usize = 20;

/// Something unexpected that did not stop the work. It prints as one line for people, followed by any commands.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Warning {
    /// The same statement was logged before, and has been withdrawn. Its receipt is no reason to trust the file.
    #[error(
        "{}: this statement stays withdrawn; to vouch again, give --vouch-again or other words",
        shown(file)
    )]
    #[non_exhaustive]
    Withdrawn {
        /// The file that the statement is about.
        file: PathBuf,
    },
    /// The same statement was logged before, and its signer or a colleague has given the file another caption since.
    #[error(
        "{}: this statement stays corrected by the caption in entry {by}; to go back, withdraw that entry by its receipt:{}",
        shown(file), how_to_withdraw(*by)
    )]
    #[non_exhaustive]
    Corrected {
        /// The file that the statement is about.
        file: PathBuf,
        /// The place of the latest caption in the log.
        by: u64,
    },
    /// The same statement was logged before its key joined a federation, so readers don't count it as the federation's.
    #[error(
        "{}: this statement was logged before its key joined a federation; to vouch again, attest with another caption \
         or predicate",
        shown(file)
    )]
    #[non_exhaustive]
    BeforeEnrolment {
        /// The file that the statement is about.
        file: PathBuf,
    },
    /// An earlier receipt of the file is not in the log's present history, and was moved out of the verifiers' way.
    #[error(
        "{}: the log has lost or changed the history in the earlier receipt, which is kept as evidence in {}",
        shown(receipt),
        shown(evidence)
    )]
    #[non_exhaustive]
    DeadReceipt {
        /// The former path of that receipt.
        receipt: PathBuf,
        /// Its new path.
        evidence: PathBuf,
    },
    /// This many statements were logged before, and it is not known whether they still stand.
    #[error("statements that were logged before, and were not checked for withdrawals and corrections: {0}")]
    NotLookedUp(usize),

    /// The predicate's type is not a URI.
    #[error(
        "the type {0:?} is not a URI, and other in-toto tools may refuse it; take one such as https://example.org/review/v1"
    )]
    TypeIsNotUri(String),

    /// This file of a photo gets a public address, and has a GPS position.
    #[error(
        "{} has a GPS position, which anyone can read if you serve it at its address: keep this file off your server, \
         or take it down",
        shown(.0)
    )]
    Position(PathBuf),
    /// This photo has so little detail that no search will find it.
    #[error("{} has too little detail to be found from a copy", shown(.0))]
    PlainPhoto(PathBuf),
    /// A file of a photo is attested without being decoded.
    #[error(
        "{}: {format} can't be decoded, so nothing checks that it shows this photo, or that it has no GPS position",
        shown(file)
    )]
    #[non_exhaustive]
    NotDecoded {
        /// The file.
        file: PathBuf,
        /// The name of its format, or "this file".
        format: String,
    },
    /// The statement about a file takes over the files of an earlier photo statement.
    #[error("{} is a photo in {sizes} sizes, and this statement covers them all", shown(file))]
    #[non_exhaustive]
    KeepsSizes {
        /// The file.
        file: PathBuf,
        /// The number of the photo's files.
        sizes: usize,
    },

    /// Files were skipped. The text names them, with the reasons.
    #[error("{0}")]
    LeftOut(String),
    /// Files were skipped because they were attested privately. The text names them.
    #[error("{0}; --public attests it in public")]
    KeptPrivate(String),
    /// This exclusion matches nothing.
    #[error("--exclude {0} has no effect: nothing matches it")]
    IdleExclusion(String),
    /// Receipts go into this folder, whose manifest they break.
    #[error(
        "new receipts in {} count as added files for its manifest: attest the folder again, or move them out; -o names \
         another place",
        shown(.0)
    )]
    AddsToFolder(PathBuf),

    /// These files have a receipt, or a line in a manifest, for other content under their names. They may be damaged.
    #[error("changed since it was last attested: {}", first_of(files))]
    #[non_exhaustive]
    Changed {
        /// The files of one statement or manifest.
        files: Vec<PathBuf>,
    },
    /// These files are gone, although they have a receipt, or a line in the latest manifest of their folder.
    #[error("missing since it was last attested: {}", first_of(files))]
    #[non_exhaustive]
    Missing {
        /// The files.
        files: Vec<PathBuf>,
    },
    /// A folder without a manifest seems to be a copy of another, whose manifest has these files with other contents.
    #[error(
        "changed or missing in comparison with {}, an attested folder of which this may be a copy: {}",
        shown(folder),
        first_of(files)
    )]
    #[non_exhaustive]
    Differs {
        /// The other folder, which may be gone.
        folder: PathBuf,
        /// The files' paths in the new folder.
        files: Vec<PathBuf>,
    },
    /// These files are gone, but others have their contents.
    #[error(
        "moved or renamed since it was last attested: {}; --accept-changes settles that",
        first_of(files)
    )]
    #[non_exhaustive]
    Moved {
        /// The files' earlier paths.
        files: Vec<PathBuf>,
    },
    /// A file that was attested before can't be read. The text names it, with the reason.
    #[error("{0}")]
    Unreadable(String),
    /// The signer or their federation has withdrawn an earlier content of a file, or the last manifest of a folder.
    #[error(
        "{}: its earlier content was withdrawn{}, and that doesn't cover a statement about its new content",
        shown(file),
        in_brackets(reason.as_deref())
    )]
    #[non_exhaustive]
    WasWithdrawn {
        /// The file or folder.
        file: PathBuf,
        /// The reason of the last withdrawal.
        reason: Option<String>,
    },
    /// A [routine](crate::Claim::routine) run has skipped a changed file, because it still shows the photo that the signer or
    /// their federation has withdrawn.
    #[error(
        "skipped: {} has changed, but still shows the photo that was withdrawn{}; to vouch for it, attest it alone in a \
         single call, not in a routine run",
        shown(file),
        in_brackets(reason.as_deref())
    )]
    #[non_exhaustive]
    SamePicture {
        /// The file.
        file: PathBuf,
        /// The reason of the last withdrawal.
        reason: Option<String>,
    },
    /// These receipts or manifests can't be read, and nothing else shows the earlier content of their files.
    #[error("damaged, so a change of the attested content would go unnoticed: {}", first_of(evidence))]
    #[non_exhaustive]
    DamagedEvidence {
        /// The receipts and manifests.
        evidence: Vec<PathBuf>,
    },

    /// A folder has a file with this name, which Windows can't store.
    #[error("Windows can't store a name like {}, so a copy there won't verify", shown(.0))]
    UnfitForWindows(PathBuf),
    /// Links lead out of a folder, so its manifest doesn't cover their content.
    #[error(
        "the content behind links that lead out of the folder is NOT COVERED by the manifest: {}{}; 'cp -RL' makes a copy \
         without links",
        shown(first),
        and_more(*others)
    )]
    #[non_exhaustive]
    UncoveredLinks {
        /// The first such link.
        first: PathBuf,
        /// The number of the others.
        others: usize,
    },
    /// A folder's public manifest lists the files of this private one.
    #[error(
        "the manifest lists files that were attested privately, as in {}: the log doesn't learn of them, but its readers do",
        shown(.0)
    )]
    ListsPrivateFiles(PathBuf),

    /// All statements about a file were withdrawn before.
    #[error("every such statement is withdrawn already, and readers see the earlier reasons too")]
    AlreadyWithdrawn,
    /// The node's list of the statements about a file may have gaps, for this reason.
    #[error("the log may have further statements about this file: {0}; try again at another node")]
    MayHaveMore(String),
    /// The statement at this place in the log gives a photo that is withdrawn further sizes, and a thief may have signed it.
    #[error(
        "entry {0} links further sizes to the photo, but a thief may have signed it, so they are left out; if they are \
         yours, withdraw them by name"
    )]
    UndecidedLink(u64),
    /// A file was attested privately, so the node was not asked for statements about this digest.
    #[error(
        "the file is private, so the log was not searched; if you attested it in public too, withdraw sha256:{0}"
    )]
    LogNotAsked(Digest),
    /// A file has no plain statement, so the statement in its only receipt is withdrawn.
    #[error("found no plain statement, so this withdraws the file's only receipt, {}", shown(.0))]
    OnlyReceipt(PathBuf),
    /// The statement at this place in the log names several files that are not sizes of a photo, and is withdrawn for all.
    #[error("entry {0} names other files too, and its withdrawal covers them all")]
    SeveralFiles(u64),
    /// The file with this digest was a size of the photo in a withdrawn statement, and has another one that stands.
    #[error("a former size of the photo has a statement that stays: to withdraw that too, name sha256:{0}")]
    FormerSize(Digest),
    /// Another photo of the author has one of the sizes of a photo that is withdrawn. It stays, and so does that size.
    #[error(
        "another photo stays, since it only shares {} with this one: {} (entry {index} of {}), with the original \
         sha256:{digest}",
        if *is_former { "a former size" } else { "a size" },
        name.as_deref().map_or_else(|| "no name".into(), shortened),
        shortened(attestor.name().as_str())
    )]
    #[non_exhaustive]
    OtherPhoto {
        /// Its statement's place in the log.
        index: u64,
        /// Its signer.
        attestor: Box<Vkey>,
        /// Its caption.
        caption: Option<String>,
        /// The name under which its original was signed.
        name: Option<String>,
        /// The digest of its original.
        digest: Digest,
        /// True if only a withdrawn statement gives the size to the photo that is withdrawn.
        is_former: bool,
    },
    /// The statement in this receipt is not withdrawn with its file: it is not plain, or of other content or another log.
    #[error("the statement in {} stays: name that receipt to withdraw it", shown(.0))]
    OtherStatement(PathBuf),
    /// This manifest of a whole folder lists a file that is withdrawn.
    #[error("{} lists the file too, and stays: only the whole folder can be withdrawn", shown(.0))]
    ListedInFolder(PathBuf),
    /// Another key of the same federation vouches for a file that is withdrawn, so that key's readers still trust it.
    #[error(
        "entry {index} of {}{} still vouches for the file; an admin can withdraw it, or that key if it is in use:{}",
        shortened(attestor.name().as_str()),
        in_brackets(caption.as_deref()),
        how_to_withdraw(*index)
    )]
    #[non_exhaustive]
    StillStands {
        /// The statement's place in the log.
        index: u64,
        /// Its signer.
        attestor: Box<Vkey>,
        /// Its caption, if it is plain and has one.
        caption: Option<String>,
    },
    /// The log could not be asked whether colleagues vouch for a file that is withdrawn, for this reason.
    #[error("can't look up whether a colleague still vouches for the file: {0}")]
    ColleaguesUnknown(String),
    /// The author has another standing photo that resembles one that is withdrawn. It may be another size of it, or the
    /// next frame of a burst.
    #[error(
        "a look-alike still stands: {} (entry {index} of {}, {distance} of 256 bits differ); if it is the same picture, \
         withdraw that file or sha256:{digest} too",
        name.as_deref().map_or_else(|| "a photo".into(), shortened),
        shortened(attestor.name().as_str())
    )]
    #[non_exhaustive]
    LookAlike {
        /// Its statement's place in the log.
        index: u64,
        /// Its signer.
        attestor: Box<Vkey>,
        /// The name under which it was signed.
        name: Option<String>,
        /// The digest of its original.
        digest: Digest,
        /// Number of bits in which the hashes differ, of 256.
        distance: u32,
    },
    /// Some look-alikes of a photo that is withdrawn may not have been named, for this reason.
    #[error("can't tell whether further look-alikes of the photo still stand: {0}")]
    LookAlikesUnknown(String),

    /// One of several files was not attested, because the signer or their federation has withdrawn it.
    #[error(
        "skipped: {} stays withdrawn{}{}; to vouch for it again, attest it alone with --vouch-again",
        shown(file),
        in_size(size.as_deref()),
        in_brackets(reason.as_deref())
    )]
    #[non_exhaustive]
    Skipped {
        /// The file.
        file: PathBuf,
        /// The name of the withdrawn file, if it is another size of the same photo.
        size: Option<String>,
        /// The reason of the last withdrawal.
        reason: Option<String>,
    },
    /// A manifest was not attested, because the signer or their federation has withdrawn a file in it, or its predecessor.
    #[error(
        "skipped: {} stays withdrawn{}, so no new manifest vouches for it; exclude it, or give --vouch-again",
        shown(file),
        in_brackets(reason.as_deref())
    )]
    #[non_exhaustive]
    ListsWithdrawn {
        /// The file or folder.
        file: PathBuf,
        /// The reason of the last withdrawal.
        reason: Option<String>,
    },
    /// A [routine](crate::Claim::routine) run has skipped a file, because an entry of the signer or their federation about it
    /// is erased or withheld. That may hide a retraction, or words that must not return.
    #[error(
        "skipped: {} may be withdrawn{}: can't look up entry {index} of your key or federation, which is {}; to vouch for \
         the file anyway, attest it alone with --vouch-again",
        shown(file),
        in_size(size.as_deref()),
        if *is_erased { "erased" } else { "withheld" }
    )]
    #[non_exhaustive]
    Hidden {
        /// The file.
        file: PathBuf,
        /// The name of the file that the entry is about, if that is another size of the same photo.
        size: Option<String>,
        /// The entry's place in the log. It is about the file or one of its sizes, or may withdraw a statement about them.
        index: u64,
        /// True if the council has erased it, and false if the node withholds it.
        is_erased: bool,
    },
    /// A [routine](crate::Claim::routine) run has skipped a file, because the node has pruned entries about it or one of its
    /// sizes. Those may be statements that were withdrawn or corrected.
    #[error(
        "skipped: {} may be withdrawn: can't look up earlier statements, which the node has pruned; name a node that has \
         the whole log, or attest the file alone with --vouch-again",
        shown(file)
    )]
    #[non_exhaustive]
    Pruned {
        /// The file.
        file: PathBuf,
    },
    /// A manifest, or a file that only manifests have vouched for, was not attested. The node doesn't show the earlier
    /// statements, as after pruning or an erasure, and no receipt at hand is proven to stand.
    #[error(
        "skipped: {} may be withdrawn: can't look up what became of its earlier statement: {reason}; unless that is erased, \
         name a node that has the whole log. Otherwise attest the file or its manifest alone with --vouch-again",
        shown(file)
    )]
    #[non_exhaustive]
    MayBeWithdrawn {
        /// The file or folder.
        file: PathBuf,
        /// The failure of the look-up.
        reason: String,
    },
    /// A [routine](crate::Claim::routine) run has skipped a file, because a colleague's key was stolen, and the log doesn't
    /// prove whether its statement about the file is older than the theft. It may be a correction that must not be undone.
    #[error(
        "skipped: {} may have been corrected: entry {index} may be a thief's or your colleague's own; have your federation \
         date the theft, have an admin withdraw that entry, or attest the file alone, not in a routine run, with a caption \
         that your key has not signed for it before",
        shown(file)
    )]
    #[non_exhaustive]
    Undecided {
        /// The file.
        file: PathBuf,
        /// The statement's place in the log.
        index: u64,
    },
    /// A single call repeats the current caption after a stolen key's [undecided](Self::Undecided) one, which then leaves no
    /// doubt.
    #[error(
        "{}: this caption overrules the one in entry {index}, which may be a thief's or your colleague's own correction",
        shown(file)
    )]
    #[non_exhaustive]
    OverrulesUndecided {
        /// The file.
        file: PathBuf,
        /// The place of the stolen key's statement in the log.
        index: u64,
    },
    /// The same statement was logged before a stolen key's [undecided](Self::Undecided) caption, so it doesn't end the doubt.
    #[error(
        "{}: your key has signed this before, so nothing new is logged, and entry {index}, which may be a thief's, still \
         leaves the caption in doubt; sign it with another clean key or in other words, or have an admin withdraw that \
         entry:{}",
        shown(file), how_to_withdraw(*index)
    )]
    #[non_exhaustive]
    StaysUndecided {
        /// The file.
        file: PathBuf,
        /// The place of the stolen key's statement in the log.
        index: u64,
    },
    /// The signer or their federation had withdrawn a file, and the new statement makes it trusted.
    #[error(
        "{} was withdrawn{}{}, and this statement vouches for it again; readers see both",
        shown(file),
        in_size(size.as_deref()),
        in_brackets(reason.as_deref())
    )]
    #[non_exhaustive]
    VouchesAgain {
        /// The file.
        file: PathBuf,
        /// The name of the withdrawn file, if it is another size of the same photo.
        size: Option<String>,
        /// The reason of the last withdrawal.
        reason: Option<String>,
    },
    /// The log has a gap about some files that no later attempt would close. They are attested, since they have no
    /// earlier evidence, or the claim [vouches again](crate::Claim::vouch_again).
    #[error(
        "can't look up earlier statements about {}{}, so this may vouch for a withdrawn file: {reason}",
        files.first().map_or_default(|file| shown(file)),
        and_more(files.len().saturating_sub(1))
    )]
    #[non_exhaustive]
    NotChecked {
        /// The files.
        files: Vec<PathBuf>,
        /// The first failure.
        reason: String,
    },
    /// A federation vouches for a file, and the signer's key is no attestor of any, so its caption corrects nothing.
    #[error(
        "{}: your key is not enrolled in {federation} as an attestor, so this caption doesn't replace theirs; if you are \
         a colleague, run this with a key that has no other role:{}",
        shown(file),
        Command::new("jurat federation enrol").operand(federation, "FEDERATION").line()
    )]
    #[non_exhaustive]
    NotEnrolled {
        /// The file.
        file: PathBuf,
        /// The federation that vouches for it.
        federation: FederationId,
    },
    /// A new caption vouches for sizes of a photo that only a colleague has signed so far.
    #[error("{}: this statement takes over sizes from {}: {}", shown(file), shortened(by), listed(sizes))]
    #[non_exhaustive]
    ColleaguesSizes {
        /// The file.
        file: PathBuf,
        /// The name of the colleague's key.
        by: String,
        /// The signed names of the sizes, or else their digests as `sha256:HEX`.
        sizes: Vec<String>,
    },
    /// A new caption doesn't cover some sizes in earlier statements, such as withdrawn ones.
    #[error(
        "{}: this caption leaves out earlier sizes: {}; to cover them, name all sizes with --photo and --rendition",
        shown(file),
        listed(sizes)
    )]
    #[non_exhaustive]
    SizesLeftOut {
        /// The file.
        file: PathBuf,
        /// The signed names of the sizes, or else their digests as `sha256:HEX`.
        sizes: Vec<String>,
    },
    /// A single call makes a caption current that the signer or a colleague has replaced or withdrawn.
    #[error("{}: this caption was replaced or withdrawn, and becomes current again{}", shown(file), in_place_of(current.as_deref()))]
    #[non_exhaustive]
    OldCaption {
        /// The file.
        file: PathBuf,
        /// The caption that was current, if there was one.
        current: Option<String>,
    },
    /// A [routine](crate::Claim::routine) run leaves the file's current caption, since the given one is outdated or missing, or
    /// would replace a colleague's correction.
    #[error("{}: {}", shown(file), kept(current.as_deref(), corrected_by.as_deref()))]
    #[non_exhaustive]
    KeepsCaption {
        /// The file.
        file: PathBuf,
        /// The caption that stays, if the file has a current one.
        current: Option<String>,
        /// The name of the colleague's key, if the given caption is new and would replace their correction.
        corrected_by: Option<String>,
    },
    /// The picture of a finding seems to have another picture inside it.
    #[error(
        "{} looks like a screenshot: crop it to the picture that you dispute, or searches may miss that picture and match \
         other screenshots of the same app",
        shown(.0)
    )]
    Screenshot(PathBuf),
}

impl Warning {
    /// Returns true if this names a statement that goes on vouching for a withdrawn file, or for one of its sizes.
    pub const fn is_remainder(&self) -> bool {
        matches!(
            self,
            Self::StillStands { .. }
                | Self::FormerSize(_)
                | Self::OtherPhoto { .. }
                | Self::ListedInFolder(_)
        )
    }

    /// Turns the skip of a routine run into the failure of any other call.
    pub(crate) fn refusal(&self) -> Failure {
        Failure::Withdrawn(self.to_string().replacen("skipped", "not attested", 1))
    }

    /// Turns the skip of a routine run into the warning of a call that vouches again.
    pub(crate) fn overruled(self) -> Self {
        let unchecked = |file, reason| Self::NotChecked { files: vec![file], reason };
        match self {
            Self::Skipped { file, size, reason } => Self::VouchesAgain { file, size, reason },
            Self::ListsWithdrawn { file, reason } => Self::VouchesAgain { file, size: None, reason },
            Self::Hidden { file, index, is_erased, .. } => {
                unchecked(file, format!("entry {index} is {}", if is_erased { "erased" } else { "withheld" }))
            }
            Self::Pruned { file } => unchecked(file, "the node has pruned entries about it".into()),
            Self::MayBeWithdrawn { file, reason } => unchecked(file, reason),
            other => other,
        }
    }

    /// Returns true if statements that should be withdrawn may not have been found.
    pub(crate) const fn is_gap(&self) -> bool {
        matches!(self, Self::MayHaveMore(_))
    }
}

fn and_more(count: usize) -> String {
    if count == 0 { String::new() } else { format!(" and {count} more") }
}

fn in_brackets(words: Option<&str>) -> String {
    words.map_or_default(|words| format!(" (\"{}\")", shortened(words)))
}

fn in_place_of(caption: Option<&str>) -> String {
    caption.map_or_default(|caption| format!(" in place of \"{}\"", shortened(caption)))
}

fn kept(caption: Option<&str>, corrected_by: Option<&str>) -> String {
    let kept = match caption {
        Some(caption) => format!("a routine run keeps the current caption, \"{}\"", shortened(caption)),
        None if corrected_by.is_some() => "a routine run leaves this caption out".into(),
        None => "this caption was replaced or withdrawn, so a routine run leaves it out".into(),
    };
    let Some(colleague) = corrected_by else { return kept };
    format!(
        "{kept}: it never replaces a correction by a colleague, here {}; to do so, attest the file alone, not in a routine run",
        shortened(colleague)
    )
}

fn first_of(files: &[PathBuf]) -> String {
    let named: Vec<_> = files.iter().take(MAX_NAMED).map(|file| shown(file)).collect();
    named.join(", ") + &and_more(files.len() - named.len())
}

fn in_size(name: Option<&str>) -> String {
    name.map_or_default(|name| format!(" in its size {}", shortened(name)))
}

fn listed(names: &[String]) -> String {
    names.iter().map(|name| shortened(name)).collect::<Vec<_>>().join(", ")
}

fn how_to_withdraw(index: u64) -> String {
    let receipt = format!("{index}.jurat");
    let prove =
        Command::new("jurat log prove").operand(index, "INDEX").path_option("-o", &receipt, "RECEIPT");
    prove.line() + &Command::new("jurat withdraw").path(&receipt, "RECEIPT").flag("--reason TEXT").line()
}
