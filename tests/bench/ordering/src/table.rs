//! The rows of the report.

use crate::{report::Report, trial::Outcome};

/// A figure by which the libraries are compared.
pub struct Measure {
    name: &'static str,
    unit: &'static str,
    of: fn(&Outcome) -> f64,
    better: fn(f64, f64) -> f64,
}

pub const REQUESTS: Measure =
    Measure { name: "requests", unit: "/s", of: |outcome| outcome.requests_per_second, better: f64::max };
pub const DECISIONS: Measure =
    Measure { name: "decisions", unit: "/s", of: |outcome| outcome.decisions_per_second, better: f64::max };
pub const MEDIAN: Measure =
    Measure { name: "median latency", unit: "ms", of: |outcome| outcome.median_ms, better: f64::min };
pub const TAIL: Measure =
    Measure { name: "99th percentile", unit: "ms", of: |outcome| outcome.p99_ms, better: f64::min };

impl Measure {
    /// Compares the first library with the best of the others, and each of those with the first.
    pub fn report(&self, report: &mut Report, load: &str, outcomes: &[(&str, Vec<Outcome>)]) {
        let median = |trials: &[Outcome]| {
            let mut figures: Vec<f64> = trials.iter().map(self.of).collect();
            figures.sort_by(f64::total_cmp);
            figures[figures.len() / 2]
        };
        let mut figures = outcomes.iter().map(|(library, trials)| (*library, median(trials)));
        let Some((jurat, ours)) = figures.next() else { return };
        let Some(best) = figures.clone().map(|(_, figure)| figure).reduce(self.better) else { return };
        let what = |library: &str| format!("{load}, {}: {library}", self.name);
        report.ratio(what(jurat), ours, self.unit, "the best peer", best);
        let settings = figures.clone().filter(|(library, _)| library.contains("simplex"));
        if let Some(simplex) = settings.map(|(_, figure)| figure).reduce(self.better) {
            report.ratio(what("the best setting of simplex"), simplex, self.unit, jurat, ours);
        }
        for (peer, theirs) in figures {
            report.ratio(what(peer), theirs, self.unit, jurat, ours);
        }
    }
}
