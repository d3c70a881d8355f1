//! Encoding of metrics that are read from a node's state at each scrape.

use prometheus_client::{
    encoding::{DescriptorEncoder, EncodeMetric as _},
    metrics::{counter::ConstCounter, gauge::ConstGauge},
};

type Label = Vec<(&'static str, String)>;

/// Encodes gauges without labels, each given by its name, help text and value.
pub fn plain_gauges(
    encoder: &mut DescriptorEncoder<'_>,
    values: impl IntoIterator<Item = (&'static str, &'static str, u64)>,
) -> std::fmt::Result {
    for (name, help, value) in values {
        let gauge = ConstGauge::new(as_gauge(value));
        gauge.encode(encoder.encode_descriptor(name, help, None, gauge.metric_type())?)?;
    }
    Ok(())
}

/// Encodes counters without labels, each given by its name, help text and value.
pub fn plain_counters(
    encoder: &mut DescriptorEncoder<'_>,
    values: impl IntoIterator<Item = (&'static str, &'static str, u64)>,
) -> std::fmt::Result {
    for (name, help, value) in values {
        let counter = ConstCounter::new(value);
        counter.encode(encoder.encode_descriptor(name, help, None, counter.metric_type())?)?;
    }
    Ok(())
}

/// Encodes a counter with one label, given the count for each value of that label.
pub fn labelled<N: Into<String>>(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    label: &'static str,
    values: impl IntoIterator<Item = (N, u64)>,
) -> std::fmt::Result {
    let zero = ConstCounter::new(0_u64);
    let mut family = encoder.encode_descriptor(name, help, None, zero.metric_type())?;
    for (value, count) in values {
        let labels: Label = vec![(label, value.into())];
        ConstCounter::new(count).encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}

/// Encodes a gauge with a value for each member.
pub fn labelled_gauge(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    values: impl IntoIterator<Item = (String, u64)>,
) -> std::fmt::Result {
    let zero = ConstGauge::new(0_i64);
    let mut family = encoder.encode_descriptor(name, help, None, zero.metric_type())?;
    for (value, number) in values {
        let labels: Label = vec![("member", value)];
        ConstGauge::new(as_gauge(number)).encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}

fn as_gauge(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}
