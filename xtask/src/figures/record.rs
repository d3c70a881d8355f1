//! A record of measurements, and the rounding of its figures.
//!
//! Fields are separated by tabs. Two lines name the revision and the machine. Each further line has a benchmark, the
//! name of a figure, its value and its unit, and may have its ratio to something that the same run measured.

use std::collections::BTreeMap;

/// The figures of one revision on one machine.
pub(super) struct Record {
    revision: String,
    machine: String,
    /// Values and ratios, by their benchmarks and names.
    figures: BTreeMap<(String, String), (f64, Option<f64>)>,
}

impl Record {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let mut record = Self { revision: String::new(), machine: String::new(), figures: BTreeMap::new() };
        let number =
            |text: &str| text.parse::<f64>().map_err(|_| format!("{text:?} in a record is not a number"));
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            match line.split('\t').collect::<Vec<_>>()[..] {
                ["revision", revision] => record.revision = revision.into(),
                ["machine", machine] => record.machine = machine.into(),
                [benchmark, name, value, _, ratio, _] => {
                    let ratio = if ratio.is_empty() { None } else { Some(number(ratio)?) };
                    record.figures.insert((benchmark.into(), name.into()), (number(value)?, ratio));
                }
                _ => return Err(format!("{line:?} is not a line of a record")),
            }
        }
        Ok(record)
    }

    pub(super) fn has(&self, benchmark: &str) -> bool {
        self.figures.keys().any(|(measured, _)| measured == benchmark)
    }

    /// Returns the text for a placeholder: `revision`, `machine`, or the name of a figure. After the name may follow
    /// `; ratio`, or any steps `; times N` and `; plus N`.
    pub(super) fn show(&self, benchmark: &str, wanted: &str) -> Result<String, String> {
        match wanted {
            "revision" => return Ok(self.revision.clone()),
            "machine" => return Ok(self.machine.clone()),
            _ => {}
        }
        let (name, steps) = wanted.split_once("; ").unwrap_or((wanted, ""));
        let figure = self.figures.get(&(benchmark.into(), name.into()));
        let (mut value, ratio) = *figure.ok_or_else(|| format!("the record lacks {benchmark}: {name}"))?;
        if steps == "ratio" {
            let ratio = ratio.ok_or_else(|| format!("the record has no ratio for {benchmark}: {name}"))?;
            return Ok(rounded(ratio, 2.0));
        }
        for step in steps.split_terminator("; ") {
            match step.split_once(' ').map(|(verb, number)| (verb, number.parse::<f64>())) {
                Some(("times", Ok(factor))) => value *= factor,
                Some(("plus", Ok(summand))) => value += summand,
                _ => return Err(format!("{step:?} is not `times N` or `plus N`")),
            }
        }
        Ok(rounded(value, 1.0))
    }
}

/// Joins the runs of several benchmarks into one record. All must have measured the same commit on the same machine.
pub(super) fn join(runs: &[String]) -> Result<String, String> {
    let Record { revision, machine, .. } = Record::parse(runs.first().ok_or("nothing was measured")?)?;
    if revision.ends_with("-dirty") {
        return Err("the measured code has changes that are not committed".into());
    }
    let head = format!("revision\t{revision}\nmachine\t{machine}\n");
    let figures = runs.iter().map(|run| run.strip_prefix(&head)).collect::<Option<String>>();
    Ok(head.clone() + &figures.ok_or("the benchmarks did not all measure one revision on one machine")?)
}

/// Rounds to the two or three digits that a shared machine can measure. Numbers below `fine` get two decimals.
fn rounded(number: f64, fine: f64) -> String {
    if number < fine {
        return format!("{number:.2}");
    }
    // A count has no decimals.
    if number < 9.95 && number.fract() > 0.0 {
        return format!("{number:.1}");
    }
    let unit = 10_f64.powf((number.log10().floor() - 2.0).max(0.0));
    let mut digits = format!("{:.0}", (number / unit).round() * unit);
    for place in (1..digits.len()).rev().skip(2).step_by(3) {
        digits.insert(place, ' ');
    }
    digits
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_keep_two_or_three_digits() {
        let shown =
            [0.054, 6.14, 9.97, 17.4, 323.4, 999.7, 7_449.0, 1_172_000.0].map(|value| rounded(value, 1.0));
        assert_eq!(shown, ["0.05", "6.1", "10", "17", "323", "1 000", "7 450", "1 170 000"]);
        assert_eq!([4.0, 4.01].map(|value| rounded(value, 1.0)), ["4", "4.0"]);
    }

    #[test]
    fn a_calculated_figure_follows_from_a_measured_one() {
        let record = Record::parse("scale\tmemory\t425\tMiB\t\t\n").unwrap();
        assert_eq!(record.show("scale", "memory; plus 15; times 0.01").unwrap(), "4.4");
        assert!(record.show("scale", "memory; twice").is_err());
    }

    #[test]
    fn a_record_is_of_one_committed_revision() {
        let run =
            |revision: &str, name: &str| format!("revision\t{revision}\nmachine\tm\n{name}\tx\t1\ts\t\t\n");
        let joined = Record::parse(&join(&[run("abc", "log"), run("abc", "attest")]).unwrap()).unwrap();
        assert!(joined.has("log") && joined.has("attest"));
        assert!(join(&[run("abc", "log"), run("def", "attest")]).is_err());
        assert!(join(&[run("abc-dirty", "log")]).is_err());
    }
}
