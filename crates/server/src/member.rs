//! The node of a council member: the engine, and all services around it.

use std::sync::Arc;

use jurat_backup::{Destination, Publisher, RollbackCheck, examine_if_outdated};
use jurat_client::outgoing::Outgoing;
use jurat_config::{
    Config, DataWatch, LastBackup, LastRun, NodeFiles, RestoreDate, Suspect, council_files, duration,
    last_run, last_stop, open_data, recover, run_mark, tell_conversion,
};
use jurat_content::PhotoLists;
use jurat_crypto::KeyUse;
use jurat_engine::{Clock, Cosigners, Engine, Setup, Timeouts};
use jurat_http::{HttpStats, OwnCouncil, Routes, listen, serve_with};
use jurat_log::TreeSize;
use jurat_mail_node::{Bulletins, MailRoutes, NodeRole, OwnerAccess};
use jurat_store::{BulletinStore, LogError, LogStore, StdFs, Vfs as _};
use tokio::sync::watch;
use tracing::info;

use crate::{
    Listening, RunError,
    check::tell_losses,
    http::{self, LogView, Shared},
    invitations::{CallOff, Invitations},
    mirror::Mirrors,
    outside_witnesses::{OutsideWitnesses, PlainSigner, Witnessed},
    problems::{Alarm, MemberProblems, OwnDirectory, keep_logging},
    sockets::{local_address, reach_proxy},
    witness::{NodeWitness, WitnessedLog, witness_named},
};

/// Runs a member until `stop` changes. Calls `ready` once it listens. `record` tells commands where its files are.
pub async fn run_member(
    config: Config,
    record: Option<LastRun>,
    files: NodeFiles,
    stop: watch::Receiver<bool>,
    ready: impl FnOnce(Listening),
) -> Result<(), RunError> {
    let clock = Clock::start();
    jurat_config::Restored::check(&config)?;
    last_stop::check(&config)?;
    config.check_private()?;
    let outgoing = Outgoing::new(&config.outgoing.of_client(), config.mirror.timeout())?;
    let dialer = reach_proxy(&config.outgoing).await?;
    let place = Destination::of(&config, &outgoing)?;
    // Before touching the disk, check that the data belongs to this node and that the node can be reached.
    examine_if_outdated(&config, &files).inspect_err(|_| tell_losses(&config))?;
    let dir = open_data(Arc::new(StdFs), &config, &files)?;
    let links = config.links()?.clone();
    let announced = config.announced()?;
    config.check_ports()?;
    let peer_listener = listen("links", links.listen, "--peer-listen")?;
    let http_listener = listen("HTTP", config.http.listen, "--http-listen")?;
    let peer = local_address(&peer_listener)?;
    let listening = Listening { http: local_address(&http_listener)?, peer: Some(peer) };

    // The other tasks stop with the engine, whatever its reason.
    let (stop_tasks, stopped) = watch::channel(false);
    let stats = Arc::<HttpStats>::default();
    let requests = http::request_metrics::RequestMetrics::new();
    // HTTP begins first, so that a supervisor doesn't take a long check or rebuild for a hang.
    let (routes, supply_routes) = Routes::later();
    let http_task = tokio::spawn(serve_with(
        http_listener,
        routes,
        requests.clone(),
        config.http.max_connections,
        stats.clone(),
        stopped.clone(),
    ));

    // Ordinary reads trust the databases. One changed bit could make this member log an entry twice, or lose a letter.
    LogStore::check_index(&config.data)?;
    BulletinStore::check_file(&config.data)?;
    tell_losses(&config);
    let owner_access = OwnerAccess::bind(&config)?;
    tell_conversion(&config.data);
    let (mut core, journal) = recover(&dir, &config, &files, links.limits(), &clock)?;
    let call_off = CallOff::of(&config);
    call_off.read()?.into_iter().for_each(|time| core.call_off(time));
    // Web servers and disk monitors are pointed at this directory, and a closed log may stay empty for long.
    StdFs.create_dir_all(&config.data.join("log")).map_err(LogError::from)?;
    run_mark::write(&config, &files);
    let is_solo = core.history().council().size() == 1;
    if is_solo && record.as_ref().is_some_and(|record| record.has_moved_copy(&config)) {
        LastBackup::of(&config).outdate();
    }
    let directory = OwnDirectory::new(&config, record.as_ref());
    let visitors = http::VisitorFilter::new(&config, record.as_ref(), listening.http);
    let record = record.map(|record| record.with_size(&files, core.view().certified.value()));
    let record = record.and_then(|record| record.keep(listening.http, &config.data));
    let NodeFiles { genesis, council, seed, member: own } = files;
    let (name, addresses) = (own.name.clone(), links.addresses);
    let setup = Setup {
        name,
        seed: seed.clone(),
        clock,
        council,
        addresses,
        announced,
        dialer,
        replication: config.replication(),
    };
    let last_date = core.position().signed.map(|(_, _, date)| date);
    let engine = Engine::start(core, journal, &dir, setup)?;
    let member = engine.handle();
    let held_operation = http::last_held_operation(&member.reader)?;
    let owner = (own.name.to_string(), seed.signing_key(KeyUse::Link));
    let board = (genesis.rules(), config.bulletins.limits(), &config.mail);
    let (bulletins, bulletins_thread) =
        Bulletins::start(&dir, board, owner, NodeRole::Member(member.clone()))?;

    let (data_watch, stop) = DataWatch::start(&config.data, stop)?;
    tokio::spawn(call_off.clone().watch(member.clone(), stopped.clone()));
    let size_task = record
        .map(|record| tokio::spawn(last_run::keep_size(record, member.reader.clone(), stopped.clone())));
    let ignored_history =
        council_files::watch_history(config.council.clone(), member.clone(), stopped.clone());
    let outgrown = member.outgrown.clone();

    let reader = member.reader.clone();
    let history = member.history.clone();
    let cosigners = Cosigners::Council(history.clone());
    let witnessed = Witnessed::open(&config, genesis.origin(), &reader, &cosigners)?;
    let plain_signer = Arc::new(PlainSigner::new(own.log.name().clone(), &seed));
    let signer = Some(plain_signer.clone());
    let outside = OutsideWitnesses::new(
        &witnessed,
        reader.clone(),
        outgoing.clone(),
        signer,
        duration(config.http.witness_interval),
    );
    let photos = PhotoLists::new(reader.clone(), &config.data);
    let publisher = place.map(|place| {
        let mail = bulletins.clone();
        let rollback = last_date.map(|journaled| RollbackCheck {
            key: own.cosign.clone(),
            journaled,
            report: Box::new(move || mail.report_rollback()),
        });
        Publisher::new(place, &config, reader.clone(), cosigners, witnessed.for_publisher(), photos.clone())
            .replicating(member.replication.clone(), config.synchronous(), rollback)
    });
    let publishing = publisher.as_ref().map(Publisher::progress);
    let mirrors = Mirrors::new(config.mirrors.clone(), &config.mirror, outgoing);
    let timeouts = Timeouts {
        receipt: duration(config.http.receipt_timeout),
        no_quorum: duration(config.http.no_quorum_timeout),
    };
    let council = Arc::new(OwnCouncil::new(member.clone(), timeouts, stats.clone()));
    let operations = council.operations();
    let mail = Arc::new(MailRoutes {
        member: member.clone(),
        council: council.clone(),
        bulletins: bulletins.clone(),
        link_key: seed.signing_key(KeyUse::Link),
    });
    let shared = Arc::new(Shared {
        witness: NodeWitness::new(
            witness_named(own.cosign.name().clone(), &seed),
            WitnessedLog::Own(genesis.origin().clone(), reader.clone(), member.clone()),
            config.witness.clone(),
        ),
        council,
        plain_signer,
        held_operation,
        member,
        log: LogView {
            reader: reader.clone(),
            empty_checkpoint: Some(http::empty_checkpoint(genesis.origin(), own.log.name(), &seed)),
            witnessed,
            minimum_index: TreeSize::new(config.http.minimum_index).unwrap_or(TreeSize::MAX),
            withheld: jurat_config::WithheldFile::of(&config),
            photos: photos.clone(),
            first_registry: genesis.registry().ok().map(Arc::new),
        },
        mirrors: mirrors.clone(),
        publishing: publishing.clone(),
        bulletins: bulletins.clone(),
        link_key: seed.signing_key(KeyUse::Link),
        waiting_votes: 0.into(),
        invitations: Invitations::new(call_off),
        problems: MemberProblems::new(&config, &dir, directory, ignored_history),
        http_stats: stats,
        requests,
    });
    let deferred = crate::deferred::start(shared.clone(), &config, operations, stopped.clone());
    // The node notes its federation's admins before any operation can change them.
    shared.read_registry();
    let services = Arc::downgrade(&shared);
    bulletins
        .show_alarms(move || services.upgrade().map_or_default(|it| Alarm::texts(&http::own_alarms(&it))));
    let router = http::router(&shared, &mail, &visitors);

    // The engine and the routes wait for this, so an old snapshot signs and serves nothing.
    let (publisher_thread, compared) = match publisher {
        Some(publisher) => {
            let (thread, compared) = publisher.start_and_compare(stopped.clone()).await?;
            (Some(thread), compared)
        }
        None => (None, Ok(())),
    };
    let owner_task = tokio::spawn(owner_access.serve(dir.path(), bulletins.clone(), stopped.clone())?);
    tokio::spawn(council_files::keep_current(config.council.clone(), history, stopped.clone()));
    last_stop::clear(&config);
    let mirror_task = tokio::spawn(mirrors.run(stopped.clone()));
    let outside_task = tokio::spawn(OutsideWitnesses::run(outside, stopped.clone()));
    let photos_task = tokio::spawn(photos.keep_current(stopped.clone()));
    let deferred_task = tokio::spawn(deferred);
    let look = move || {
        let status = shared.clone().fresh_status();
        async { status.await.problems }
    };
    let problems_task = tokio::spawn(keep_logging(look, stopped.clone()));
    let run = async {
        compared?;
        RestoreDate::of(&config.data).clear();
        supply_routes(router);
        info!(name = %own.name, http = %listening.http, %peer, network = %genesis.network(), "node runs");
        ready(listening);
        engine.run(peer_listener, bulletins.clone(), stop).await
    };
    let outcome = Box::pin(run).await;
    // With this history beside it, the old data doesn't start again.
    outgrown.get().into_iter().for_each(|history| council_files::keep(&config.council, history));
    let _ = stop_tasks.send(true);
    // This also ends the streams, which would keep their connections open.
    bulletins.stop();
    let _ = tokio::join!(
        http_task,
        mirror_task,
        outside_task,
        owner_task,
        problems_task,
        photos_task,
        deferred_task
    );
    let _record = if let Some(task) = size_task { task.await.ok() } else { None };
    let _ = tokio::task::spawn_blocking(move || bulletins_thread.join()).await;
    Publisher::join(publisher_thread).await;
    info!("node stopped");
    if let Some(loss) = data_watch.finish() {
        last_stop::record_loss(&config, &loss, reader.public_size().value());
        return Err(RunError::Stopped(loss));
    }
    let outcome = outcome.map_err(|stopped| (RunError::Stopped(stopped.to_string()), Suspect::of(&stopped)));
    // The last round may find a fork even though the operator has stopped the node.
    if let Some(fork) = publishing.and_then(|publishing| publishing.report().fork) {
        last_stop::record_fork(&config, &fork);
    } else if let Err((reason, suspect)) = &outcome {
        last_stop::record(&config, reason, *suspect);
    }
    outcome.map_err(|(reason, _)| reason)
}
