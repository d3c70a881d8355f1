//! `jurat trust status`

use clap::Args;
use jurat_api::counts;
use jurat_client::{
    registry_json::{AsOf, BootstrapShown, Query},
    time::parse_rfc3339,
};
use jurat_trust::{FederationId, OrderedTime};

use crate::{
    Failure,
    shared::{
        context::Context,
        operation_arguments::{federation_id, time},
        output::Output,
        registry::RegistrySource,
    },
};

/// Show a trust score's cap, and the requirements for the next one
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat trust status fed:lab fed:court --node http://127.0.0.1:8100\n\n\
    Example: jurat trust status fed:lab fed:court --after 10 --on 2027-06-01 \\\n    \
    --node http://127.0.0.1:8100\n\
    forecasts the score on that date, after ten more successful interactions, spaced just far enough\n\
    apart for each to count.")]
pub(crate) struct Arguments {
    /// The trusting federation
    #[arg(value_parser = federation_id)]
    source: FederationId,
    /// The trusted federation
    #[arg(value_parser = federation_id)]
    target: FederationId,
    /// Forecast after this many more successful interactions
    #[arg(long, value_name = "N")]
    after: Option<u16>,
    /// Forecast for this time, such as 2027-06-01
    #[arg(long, value_name = "TIME", value_parser = time)]
    on: Option<OrderedTime>,
    #[command(flatten)]
    registry: RegistrySource,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let (source, target) = (arguments.source.clone(), arguments.target.clone());
    let query = match (arguments.after, arguments.on) {
        (None, None) => Query::Bootstrap { source, target },
        (after, at) => Query::Forecast { source, target, successes: after.unwrap_or(0), at },
    };
    let status: AsOf<BootstrapShown> = arguments.registry.open(context)?.ask(&query)?;
    if arguments.on.zip(parse_rfc3339(&status.time)).is_some_and(|(on, now)| on.0 < now) {
        output.complain(
            "--on is in the past, which a forecast can't show; --log with --at shows an earlier registry",
        );
    }
    output.result(&status, || describe(&status));
    Ok(())
}

fn describe(status: &AsOf<BootstrapShown>) -> String {
    let shown = &status.answer;
    let next = match (shown.next_cap, shown.successes_needed, shown.days_needed) {
        (Some(cap), Some(successes), Some(days)) => {
            format!("{cap}, after {successes} more interactions that go well and {days} more days")
        }
        _ => "none, this is the last".into(),
    };
    let forecast = shown.forecast_for.iter().map(|time| format!(", as it would be at {time}"));
    format!(
        "trust of {} in {}{}\n  score        {}, which another success {}\n  cap          {}: {} by age of {}, {} by \
         {}\n  went well    {}\n  failed       {}\n  next cap     {next}\nas of {}, {}",
        shown.source,
        shown.target,
        forecast.collect::<String>(),
        shown.score,
        if shown.can_rise { "would raise" } else { "would not raise" },
        shown.effective_cap,
        shown.cap_by_age,
        counts::counted(shown.age_days, "day", "days"),
        shown.cap_by_successes,
        counts::counted(
            shown.counted,
            "interaction that went well and counts",
            "interactions that went well and count"
        ),
        shown.successful,
        shown.failed,
        counts::entries(status.log_size),
        status.time
    )
}
