//! A long import congests its lane although all members are honest. The council still settles on a primary.

use crate::hostile::{net::commitment, overload::slow_net};

/// Keeps five batches of entries open at member 2, for 15 s with each latency. Checks that the last 15 s pass in one
/// view, that at most two were charged, and that the import gets three quarters of the rate that the links allow.
fn import(silent: u16, latencies: &[u64]) {
    let mut net = slow_net(silent);
    let mut open = Vec::new();
    let mut submitted = 0;
    let mut views = Vec::new();
    for latency in latencies {
        net.latency = *latency;
        for _ in 0..300 {
            while open.len() < 40 && net.submit(2, &commitment(submitted)) {
                open.push(commitment(submitted));
                submitted += 1;
            }
            net.run(50);
            open.retain(|entry| !net.is_logged(entry));
        }
        views.push(net.view());
    }

    // Two batches of eight take three messages.
    let possible: u64 = latencies.iter().map(|latency| 15_000 * 16 / (3 * latency)).sum();
    println!("{latencies:?}: views {views:?}, {submitted} of {possible} entries");
    assert!(views.ends_with(&[net.view(); 2]) && net.charged_views() <= 2 && submitted >= possible * 3 / 4);
}

#[test]
fn an_import_settles_after_its_pace_has_fallen() {
    import(4, &[100, 190, 190, 190]);
}

#[test]
fn an_import_with_a_varying_pace_settles_beside_a_silent_member() {
    import(3, &[100, 170, 120, 170]);
}
