//! Wraps a member's state machine, and records all that the driver does with it.

use std::{
    any::{Any, type_name},
    fmt::{self, Debug},
    hash::{DefaultHasher, Hasher},
    sync::mpsc::Sender,
};

use serde::{Serialize, de::DeserializeOwned};

use super::failure::{FailureKind, Finding, guard};
use crate::{
    BoxError, Context, Shortfall, StateMachine,
    machine::{AnyOutput, Machine},
    nesting,
    output_tree::Encoder,
};

/// Maximum length of an update or output in a message, in characters.
const MAX_SHOWN: usize = 200;
/// Maximum size of the part of an encoded output that a message shows, in bytes.
const MAX_SHOWN_BYTES: usize = 32;

/// A hash of a snapshot or an update. Nobody searches for collisions here, so it is a fast one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Fingerprint(u64);

impl Fingerprint {
    pub(super) fn of(bytes: &[u8]) -> Self {
        let mut hasher = DefaultHasher::new();
        hasher.write(bytes);
        Self(hasher.finish())
    }
}

/// An output in the forms in which copies are compared.
#[derive(PartialEq, Eq)]
pub(super) struct Output {
    /// The output's `Debug` text.
    pub(super) text: String,
    /// The bytes that a receipt would have, if the test has asked to compare them.
    encoded: Option<Vec<u8>>,
}

impl fmt::Display for Output {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&shorten(&self.text))?;
        let Some(bytes) = &self.encoded else { return Ok(()) };
        let hex: String = bytes.iter().take(MAX_SHOWN_BYTES).map(|byte| format!("{byte:02x}")).collect();
        let rest = if bytes.len() > MAX_SHOWN_BYTES { "..." } else { "" };
        write!(f, " (encoded as {hex}{rest})")
    }
}

/// A state machine's type.
#[derive(Clone, Copy)]
pub(super) struct Version {
    pub(super) name: &'static str,
    /// Creates a machine without a state.
    pub(super) blank: fn() -> Box<dyn Machine>,
    update_text: fn(&[u8]) -> String,
    output_text: fn(&AnyOutput) -> String,
    /// Present if the outputs are also compared by their encodings.
    pub(super) encoder: Option<Encoder>,
    /// True if the version is wrong on purpose, so that its outputs and states prove nothing.
    pub(super) is_bad: bool,
}

impl Version {
    /// Describes a version whose outputs are also compared by their encodings.
    pub(super) fn encoded<S>() -> Self
    where
        S: StateMachine<Update: Debug, Output: Debug + Serialize + DeserializeOwned>,
    {
        Self { encoder: Some(Encoder::of::<S::Output>()), ..Self::of::<S>() }
    }

    pub(super) fn of<S: StateMachine<Update: Debug, Output: Debug>>() -> Self {
        Self {
            name: type_name::<S>(),
            blank: || Box::new(None::<S>),
            update_text: |bytes| match nesting::decode_update::<S::Update>(bytes) {
                Ok(update) => format!("{update:?}"),
                Err(error) => error.to_string(),
            },
            output_text: |output| output.downcast_ref::<S::Output>().map_or_default(|it| format!("{it:?}")),
            encoder: None,
            is_bad: false,
        }
    }

    pub(super) fn describe(&self, update: &[u8]) -> String {
        shorten(&(self.update_text)(update))
    }

    /// Returns the number of elements in an update, or `None` if it is invalid.
    pub(super) fn validate(&self, update: &[u8]) -> Result<Option<usize>, Finding> {
        guard(|| format!("`validate` with {}", self.describe(update)), || (self.blank)().validate(update))
    }

    /// Applies an update, and returns its output and that output's text.
    fn apply(
        &self,
        machine: &mut dyn Machine,
        update: &[u8],
        context: &Context,
    ) -> Result<Result<(AnyOutput, String), BoxError>, Finding> {
        let activity = || format!("`apply` of {} with {}", self.name, self.describe(update));
        guard(activity, || {
            let output = machine.apply(update, context)?;
            let text = (self.output_text)(&output);
            Ok((output, text))
        })
    }

    /// Applies an update, and returns its output for a comparison. An update that can't be decoded gives its error.
    pub(super) fn output(
        &self,
        machine: &mut dyn Machine,
        update: &[u8],
        context: &Context,
    ) -> Result<Output, Finding> {
        let (output, text) = match self.apply(machine, update, context)? {
            Ok(applied) => applied,
            Err(error) => return Ok(Output { text: format!("the error \"{error}\""), encoded: None }),
        };
        let Some(encoder) = self.encoder else { return Ok(Output { text, encoded: None }) };
        match encoder.encode(&output) {
            Some(bytes) if (encoder.decodes)(&bytes) => Ok(Output { text, encoded: Some(bytes) }),
            _ => Err(FailureKind::Encoding.because(format!(
                "{} returns {} for {}, which can have no receipt: {}",
                self.name,
                shorten(&text),
                self.describe(update),
                Shortfall::Encoding
            ))),
        }
    }

    pub(super) fn snapshot(&self, machine: &dyn Machine) -> Result<Vec<u8>, Finding> {
        guard(|| format!("`snapshot` of {}", self.name), || machine.snapshot())
    }

    pub(super) fn restore(&self, bytes: &[u8]) -> Result<Result<Box<dyn Machine>, BoxError>, Finding> {
        let mut machine = (self.blank)();
        guard(|| format!("`restore` of {}", self.name), || machine.restore(bytes).map(|()| machine))
    }
}

fn shorten(text: &str) -> String {
    match text.char_indices().nth(MAX_SHOWN) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.into(),
    }
}

/// An update as a member has applied it.
#[derive(Clone)]
pub(super) struct Application {
    pub(super) context: Context,
    pub(super) update: Vec<u8>,
    pub(super) output: String,
}

impl Application {
    /// Checks the output that the same update has given on another copy, after the same earlier ones.
    pub(super) fn expect_output(&self, output: &str, version: &Version) -> Result<(), Finding> {
        if output == self.output {
            return Ok(());
        }
        let [output, first] = [output, &self.output].map(shorten);
        let details = format!(
            "a later copy returns {output} instead of {first} for {}",
            version.describe(&self.update)
        );
        Err(FailureKind::NotDeterministic.because(details))
    }
}

/// A call of the driver to its state machine.
pub(super) enum Observation {
    Applied(Box<Application>),
    Snapshot(Fingerprint),
    Restored(Fingerprint),
    Panicked(Finding),
}

/// The sequence of an update's batch, and the number of updates that the batch has applied before it. A recorder returns
/// this with the output, so that the caller can find its update in the ledger.
#[derive(Clone, Copy, Default)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Place(pub(super) u64, pub(super) usize);

/// A recorder's output: the update's place, and the text of the state machine's output.
pub(super) type Recorded = (Place, String);

pub(super) struct Recorder {
    version: Version,
    machine: Box<dyn Machine>,
    last: Place,
    observations: Sender<Observation>,
}

impl Recorder {
    pub(super) fn new(
        version: Version,
        machine: Box<dyn Machine>,
        observations: Sender<Observation>,
    ) -> Self {
        Self { version, machine, last: Place::default(), observations }
    }

    fn record(&self, observation: Observation) {
        let _ = self.observations.send(observation);
    }

    fn report<T>(&self, result: Result<T, Finding>) -> Result<T, &'static str> {
        result.map_err(|finding| {
            self.record(Observation::Panicked(finding));
            "the state machine panicked"
        })
    }
}

impl Machine for Recorder {
    fn validate(&self, update: &[u8]) -> Option<usize> {
        self.report(self.version.validate(update)).ok()?
    }

    fn apply(&mut self, update: &[u8], context: &Context) -> Result<AnyOutput, BoxError> {
        let applied = self.version.apply(&mut *self.machine, update, context);
        let (_, output) = self.report(applied)??;
        let application =
            Application { context: context.clone(), update: update.to_vec(), output: output.clone() };
        self.record(Observation::Applied(Box::new(application)));
        let Place(sequence, index) = self.last;
        self.last = Place(context.sequence, if sequence == context.sequence { index + 1 } else { 0 });
        Ok(Box::<Recorded>::new((self.last, output)))
    }

    fn snapshot(&self) -> Vec<u8> {
        let bytes = self.report(self.version.snapshot(&*self.machine)).unwrap_or_default();
        self.record(Observation::Snapshot(Fingerprint::of(&bytes)));
        bytes
    }

    fn restore(&mut self, bytes: &[u8]) -> Result<(), BoxError> {
        self.record(Observation::Restored(Fingerprint::of(bytes)));
        self.machine = self.report(self.version.restore(bytes))??;
        Ok(())
    }

    fn state(&self) -> Option<&dyn Any> {
        self.machine.state()
    }
}
