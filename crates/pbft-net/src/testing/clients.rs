//! The application's calls to the members.

use tokio::sync::oneshot::{self, error::TryRecvError};

use super::{FailureKind, Random, failure::Finding, recorder::Recorded, world::World};
use crate::{
    Committed, Error, Proof, StopReason,
    bundle::Operation,
    driver::{Call, Event},
    machine::AnyOutput,
    request::Request,
};

/// Time after which a caller gives up, in milliseconds.
const TIMEOUT: u64 = 30_000;
/// Number of one member's open calls at which it gets no new ones.
const MAX_OPEN: usize = 24;

/// A source of encoded updates.
pub(super) type Generate<'a> = &'a mut dyn FnMut(&mut Random) -> Result<Vec<u8>, Finding>;
pub(super) type Response = oneshot::Receiver<Result<Committed<AnyOutput>, Error>>;

pub(super) struct OpenCall {
    pub(super) host: usize,
    update: Vec<u8>,
    called_at: u64,
    /// The lowest index in the ledger at which the update is linearizable.
    lowest: usize,
    response: Response,
}

#[derive(Default)]
pub(super) struct Clients {
    pub(super) open: Vec<OpenCall>,
    /// Number of updates that bursts will still submit.
    pub(super) remaining: usize,
    /// The proof of the last acknowledged update.
    pub(super) proof: Option<Proof>,
    /// Number of calls that have failed because other members refused their updates.
    pub(super) refused: usize,
    /// Number of calls that have failed because too few members accepted their updates.
    pub(super) cancelled: usize,
    /// Number of calls that have timed out.
    pub(super) timed_out: usize,
}

impl World {
    /// Submits several updates at once at a random member, about ten times a second.
    pub(super) fn burst(&mut self, generate: Generate<'_>) -> Result<(), Finding> {
        if self.clients.remaining == 0 || !self.random.one_in(5) {
            return Ok(());
        }
        let Some(host) = self.random.pick(&self.honest()) else { return Ok(()) };
        if self.hosts[host].ready().is_none() || self.open_calls(host) >= MAX_OPEN {
            return Ok(());
        }
        for _ in (0..self.random.within(1..9)).take(self.clients.remaining) {
            self.clients.remaining -= 1;
            self.call(host, generate)?;
        }
        Ok(())
    }

    pub(super) fn open_calls(&self, host: usize) -> usize {
        self.clients.open.iter().filter(|call| call.host == host).count()
    }

    /// Commits a generated update at a member, unless its version rejects that.
    pub(super) fn call(&mut self, host: usize, generate: Generate<'_>) -> Result<(), Finding> {
        let update = generate(&mut self.random)?;
        let Some(elements) = self.hosts[host].version.validate(&update)? else { return Ok(()) };
        let lowest = self.ledger.call(self.hosts[host].member.key, &update);
        let response =
            self.request(host, Request { operation: Operation::Update(&update).encode(), elements });
        self.clients.open.push(OpenCall { host, update, called_at: self.now, lowest, response });
        Ok(())
    }

    pub(super) fn request(&mut self, host: usize, request: Request) -> Response {
        let (reply, response) = oneshot::channel();
        self.send(host, |permit| Event::Call(Call::new(request, reply), permit));
        response
    }

    /// Checks the responses that a host has given, and gives up its overdue calls.
    pub(super) fn collect_responses(&mut self, host: usize) -> Result<(), Finding> {
        let mut index = 0;
        while let Some(call) = self.clients.open.get_mut(index) {
            let result = match (call.host == host).then(|| call.response.try_recv()) {
                Some(Ok(result)) => result,
                Some(Err(TryRecvError::Closed)) => Err(Error::Stopped(StopReason::Shutdown)),
                Some(Err(TryRecvError::Empty)) if self.now > call.called_at + TIMEOUT => Err(Error::Timeout),
                _ => {
                    index += 1;
                    continue;
                }
            };
            let call = self.clients.open.remove(index);
            self.check_response(&call, result)?;
        }
        Ok(())
    }

    fn check_response(
        &mut self,
        call: &OpenCall,
        result: Result<Committed<AnyOutput>, Error>,
    ) -> Result<(), Finding> {
        match result {
            Ok(Committed { output, proof, .. }) => {
                let recorded = output
                    .downcast::<Recorded>()
                    .map_err(|_| FailureKind::Cluster.because("it returns a foreign output"))?;
                self.hosts[call.host].last_success = Some(call.called_at);
                self.clients.proof = Some(proof);
                self.ledger.acknowledge(&call.update, recorded.0, call.lowest)
            }
            Err(error) if error.is_outcome_unknown() => {
                self.clients.timed_out += usize::from(error == Error::Timeout);
                Ok(())
            }
            Err(Error::Cancelled) => {
                self.clients.cancelled += 1;
                self.ledger.withdraw(self.hosts[call.host].member.key, &call.update)
            }
            Err(_) => {
                self.clients.refused += 1;
                self.ledger.refuse(self.hosts[call.host].member.key, &call.update)
            }
        }
    }
}
