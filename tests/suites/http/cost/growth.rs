//! Every read route at two sizes of the log and of the registry. No route's cost may grow faster than its response.
//!
//! The cost is two counts for the node's process: the bytes that it reads, and the bytes that it allocates.

use std::{collections::BTreeMap, fs, ops::Range, path::Path};

use data_encoding::BASE64;
use jurat_log::{Entry, OpaqueOperation};
use jurat_tests::{Attestor, Federation, preload, unix_seconds, until_true};
use jurat_trust::{
    Act, ActionType, Admission, Description, Draft, OrderedTime, ProposalId, SignedOperation, WitnessRule,
};
use serde_json::json;

use super::{JSON, Log, ROUTES, ana, proposal, urls_in};

/// The file in which the node counts its allocations. It is mapped, and so must not be truncated.
const COUNTER: &str = "allocated";
/// The numbers of federations at the two sizes.
const SIZES: [u64; 2] = [30, 300];
/// Number of attestations for each federation.
const ATTESTATIONS: u64 = 10;

/// Queries beside those in [`ROUTES`], whose cost would grow with what they skip or pass over.
const MORE_QUERIES: [&str; 9] = [
    "/api/v1/federations?limit=5",
    "/api/v1/trust?limit=5&skip={half}",
    "/api/v1/trust?limit=5&target=fed:f0",
    "/api/v1/proposals?limit=5&skip={half}",
    "/api/v1/proposals?limit=5&awaiting=fed:f0",
    "/api/v1/collusion/fed:f1",
    "/api/v1/attestations?limit=5&after={half}",
    "/api/v1/subjects/{sha256}/proof?size={size}",
    "/records?start={half}&count=5",
];

/// A proof at the log's first size.
const OLD_PROOF: &str = "/api/v1/subjects/{sha256}/proof?size={first}";

/// The queries that may grow faster than their responses, each with its reason and bound. None may grow faster than the
/// log and the registry do.
const EXEMPT: [(&str, &str); 6] = [
    ("/api/v1/collusion", "it judges every pair that has dealt, by the proposals in the policy's window"),
    ("/api/v1/collusion/fed:f1", "it counts each partner's proposals in the policy's window"),
    (
        "/api/v1/proposals/{proposal}/risk?approver={target}",
        "it counts the pair's proposals in the policy's window",
    ),
    ("/api/v1/attestations?limit=1000", "a search without a term passes over other entries, at most 4096"),
    (
        "/records?start=1000&count=1024&order=newest&words=absent",
        "a search for words reads at most 16 384 entries",
    ),
    (OLD_PROOF, "the map of an old size is rebuilt from at most all its rows, in a queue of its own"),
];

#[derive(Debug, Clone, Copy)]
struct Cost {
    response: u64,
    /// Bytes that the first request reads, while no cache has them.
    read: u64,
    allocated: u64,
}

impl Cost {
    /// Returns true if this is within a factor of a smaller log's cost.
    fn is_within(self, (numerator, denominator): (u64, u64), small: Self) -> bool {
        let scaled = |count: u64| (count * numerator / denominator.max(1)).max(count);
        self.read <= scaled(small.read) + READ_SLACK
            && self.allocated <= scaled(small.allocated) + ALLOCATION_SLACK
    }
}

/// Bytes that a request may read more, for the further levels of tiles and search tables.
const READ_SLACK: u64 = 32 << 10;
/// Bytes that a request may allocate more. A set of all federations takes more than that.
const ALLOCATION_SLACK: u64 = 2 << 10;

impl Log {
    fn federation(&self, number: u64) -> Federation {
        Federation::named(&self.council, &format!("fed:f{number}"))
    }

    /// Logs entries that don't depend on each other.
    fn log_all(&self, entries: impl Iterator<Item = Entry>) {
        for some in entries.collect::<Vec<_>>().chunks(500) {
            let records: Vec<_> = some.iter().map(|entry| BASE64.encode(&entry.encode())).collect();
            let body = json!({ "records": records }).to_string();
            let answer = self.council.http(0).post("/records", JSON, body.as_bytes()).unwrap();
            assert_eq!(answer.json()["accepted"], some.len(), "{:.600}", answer.text());
            let last = format!("/api/v1/receipts/{}", some.last().unwrap().leaf_hash());
            until_true("the records to be logged", || self.get(&last).status == 200);
        }
    }

    fn operate_all(&self, operations: impl Iterator<Item = Vec<u8>>) {
        self.log_all(operations.map(|bytes| Entry::RegistryOperation(OpaqueOperation::new(bytes).unwrap())));
    }

    /// Adds admitted federations. Each trusts its predecessor and deals with the founder, who so has many partners.
    fn grow(&self, numbers: Range<u64>) {
        let all: Vec<_> = numbers.clone().map(|number| (number, self.federation(number))).collect();
        self.operate_all(all.iter().map(|(_, new)| new.registration()));
        let later = all.iter().filter(|(number, _)| *number > 0);
        self.operate_all(later.map(|(number, new)| new.trusts(1, &self.federation(number - 1))));

        // The founder's sequence numbers must ascend from one call to the next.
        let admit = |(number, new): &(u64, Federation)| {
            let admission = Admission::new(new.id().clone(), true);
            proposal(&self.own, 2 + 2 * numbers.start + number, Admission::TYPE, admission.payload())
        };
        self.operate_all(all.iter().map(admit));
        let deals: Vec<_> = all
            .iter()
            .map(|(number, new)| self.deal(2 + numbers.start + numbers.end + number, new))
            .collect();
        self.operate_all(deals.iter().cloned());
        let approve = |by: &Federation, sequence, deal: &[u8]| {
            let proposal =
                ProposalId(SignedOperation::decode(deal).unwrap().operation().id(self.council.network()));
            by.decides(sequence, Act::Approve { proposal, teams: vec![by.team()] })
        };
        self.operate_all(all.iter().zip(&deals).map(|((_, new), deal)| approve(new, 1, deal)));
        self.operate_all(
            all.iter().zip(&deals).map(|((number, _), deal)| approve(&self.own, 1 + number, deal)),
        );

        let files = numbers.start * ATTESTATIONS..numbers.end * ATTESTATIONS;
        let other = Attestor::named("other");
        self.log_all(files.map(|number| Entry::Attestation(other.attest(&number.to_string()))));
    }

    fn deal(&self, sequence: u64, partner: &Federation) -> Vec<u8> {
        let draft = Draft::new(
            self.own.team(),
            vec![partner.id().clone()],
            ActionType::new("data.share").unwrap(),
            Description::new("-").unwrap(),
            Vec::new(),
            OrderedTime(u64::from(unix_seconds() + 86_400) * 1_000),
        );
        self.own.decides(sequence, Act::Propose(draft.unwrap().with_witness(WitnessRule::BySettings)))
    }

    /// Restarts the node, and measures all queries.
    fn costs(&self, federations: u64, first_size: &str, library: &Path) -> BTreeMap<&'static str, Cost> {
        let counter = self.council.dir().join(COUNTER);
        self.restart_with_mirror(|node| {
            node.env("LD_PRELOAD", library).env("COUNT_ALLOCATIONS_IN", &counter);
        });
        let allocated = || u64::from_ne_bytes(fs::read(&counter).unwrap().try_into().unwrap());

        let url_of = urls_in(self, &ana().attest("file"));
        let gets = ROUTES.lines().filter_map(|row| {
            let mut fields = row.trim().strip_prefix("get ")?.split(' ');
            Some((fields.next()?, fields.next()?.parse().ok()?))
        });
        let others = MORE_QUERIES.into_iter().chain([OLD_PROOF]).map(|query| (query, 200));
        let measure = |(query, status): (&'static str, u16)| {
            let url = url_of(query)
                .replace("{half}", &(federations / 2).to_string())
                .replace("{first}", first_size);
            let request = || {
                let before = Cost { response: 0, read: self.counter("io", "rchar:"), allocated: allocated() };
                let answer = self.get(&url);
                assert_eq!(answer.status, status, "{url}");
                Cost {
                    allocated: allocated() - before.allocated,
                    read: self.counter("io", "rchar:") - before.read,
                    response: answer.body.len() as u64,
                }
            };
            let first = request();
            // The cheapest request counts, since other threads allocate too. Each thread fills its own cache of keys,
            // so there are enough requests for one thread to get a second.
            let threads = self.counter("status", "Threads:");
            let allocated = (0..threads).map(|_| request().allocated).min().unwrap();
            assert!(allocated > 0, "allocations are not counted");
            (query, Cost { allocated, ..first })
        };
        gets.chain(others).map(measure).collect()
    }
}

#[test]
fn no_read_route_grows_faster_than_its_response() {
    let library = preload("allocations");
    let log = Log::start("limited");
    let first_size = log.attest(&ana().attest("file")).json()["log_size"].to_string();
    fs::write(log.council.dir().join(COUNTER), [0; 8]).unwrap();
    // The longest page of records is then full at both sizes.
    log.log_all((0..450).map(|number| Entry::Attestation(ana().attest(&format!("early {number}")))));
    let [few, many] = SIZES;
    log.grow(0..few);
    let small = log.costs(few, &first_size, &library);
    log.grow(few..many);
    let large = log.costs(many, &first_size, &library);
    let partners = log.get("/api/v1/collusion/fed:node-1").json();
    assert_eq!(partners["partners"].as_array().unwrap().len() as u64, many, "the deals count");

    let mut complaints = Vec::new();
    for (query, cost) in &large {
        let small = small[query];
        let exemption = EXEMPT.iter().find(|(exempt, _)| exempt == query);
        // Buffers double as they grow.
        let growth = exemption.map_or((cost.response, small.response), |_| (2 * many, few));
        if !cost.is_within(growth, small) {
            complaints.push(format!("{query}: {small:?}, then {cost:?}; {exemption:?}"));
        }
    }
    assert!(complaints.is_empty(), "{complaints:#?}");

    for (route, methods) in log.get("/openapi.json").json()["paths"].as_object().unwrap() {
        let is_measured = large.keys().any(|query| query.split('?').next() == Some(route));
        assert!(is_measured || methods.get("get").is_none(), "GET {route} is not measured");
    }
}
