//! The verdicts that a writer's readers get, from the verifier that they use.

use std::{collections::BTreeSet, time::SystemTime};

use jurat_verify::{Outcome, Verdict, Verifier, rules::Need};

use crate::{
    Anchor, Attester, Digest, Failure,
    standing::{NodeLog, Reader},
};

impl Attester {
    /// Returns true if the log was asked before this file was attested, and had no statement of the author about any of
    /// its sizes. Its caption has then replaced nothing.
    pub fn was_new(&self, file: &Digest) -> bool {
        self.council.recent.was_new(file)
    }

    /// Returns the verdicts on some files and all their other sizes, for a reader who asks the log and has no receipts.
    ///
    /// That reader trusts the key's federation, or the key itself if no attestor of a federation has signed the file. The
    /// node learns the digests.
    pub fn readers_see(&self, files: &[Digest]) -> Result<Vec<(Digest, Verdict)>, Failure> {
        let council = self.council.for_one_call();
        let own = self.signer.vkey()?;
        let mut needs = Vec::from_iter(files.iter().copied().map(Need::Dated));
        needs.push(Need::Key(own.key().into()));
        needs.extend(council.recent.needs_of_verdicts(files));
        let view = council.location.view_expecting(council.pinned().as_ref(), &needs)?;
        let anchor = match view.anchor()? {
            Some(anchor) => anchor.clone(),
            None => Anchor::from(view.first().history()?),
        };

        // The verifier gets the same view, and so finds these responses in its cache.
        let reader = Reader::new(&council, council.location.view(Some(&anchor))).expecting(needs.clone());
        let federation_at = |log: &NodeLog| {
            log.lookup.prefetch(needs.iter().copied());
            log.federation_of(own)
        };
        let federation = reader.read(federation_at, |_| true)?;

        let mut verifier = Verifier::new(anchor);
        let log = verifier.ask(council.location.clone());
        let of_federation = federation.map(|id| verifier.clone().trust_federation(id));
        let of_key = verifier.trust(own.key());

        let judge = |digest: Digest| {
            let offline = of_key.verify_without_receipt(&digest);
            let ask = |reader: &Verifier| reader.confirm(offline.clone(), &log, SystemTime::now());
            match of_federation.as_ref().map(ask) {
                Some(verdict) if verdict.outcome() != Outcome::UnknownSigner => verdict,
                _ => ask(&of_key),
            }
        };

        let mut seen = BTreeSet::new();
        let mut verdicts = Vec::new();
        let mut sizes = Vec::new();
        for &file in files.iter().filter(|file| seen.insert(**file)) {
            let verdict = judge(file);
            let authors = verdict.account().into_iter().flat_map(|account| &account.authors);
            sizes.extend(authors.flat_map(|author| &author.sizes).map(|size| size.digest));
            verdicts.push((file, verdict));
        }
        for size in sizes.into_iter().filter(|size| seen.insert(*size)) {
            verdicts.push((size, judge(size)));
        }
        Ok(verdicts)
    }
}
