//! Members whose clocks are wrong by more than their certificates bear.

use super::belonging::host_with_clock;
use super::*;

const MONTH_MS: i64 = 30 * 86_400_000;

async fn all_see_all(nodes: &[&Node]) {
    for node in nodes {
        node.sees_alive(nodes).await;
    }
}

#[tokio::test]
async fn members_whose_clocks_are_a_month_ahead_take_part() {
    let first = Node::first("ahead-1").await;
    let second = first.join("ahead-2", &first).await;
    let third = first.join("ahead-5", &first).await;
    // To these every certificate that others issue has ended.
    let full = first.join("ahead-3", &first).await;
    let edge = first.join_as("ahead-4", &first, Role::Edge).await;
    all_see_all(&[&first, &second, &third, &full, &edge]).await;
    full.cluster.shutdown().await;
    edge.cluster.shutdown().await;
    let seeds = [first.cluster.address(), second.cluster.address()];
    let full = full.restart_with_clock(&seeds, MONTH_MS).await;
    let edge = edge.restart_with_clock(&seeds, MONTH_MS).await;
    all_see_all(&[&first, &second, &third, &full, &edge]).await;

    // Each knows whose clock it is.
    let days =
        |skew_ms: Option<i64>| skew_ms.map(|skew_ms| (skew_ms + MONTH_MS / 60) / (MONTH_MS / 30));
    until(|| {
        days(full.cluster.clock_skew_ms()) == Some(30)
            && days(edge.cluster.clock_skew_ms()) == Some(30)
    })
    .await;
    until(|| days(first.cluster.clock_skew_ms()) == Some(0)).await;
    let seen = |by: &Node, node: &Node| {
        by.cluster.links().get(&node.id()).and_then(|link| link.clock_skew_ms)
    };
    until(|| days(seen(&first, &full)) == Some(30) && days(seen(&first, &second)) == Some(0)).await;

    // Somebody sets the clock. The node was started in the future, and stays with the others all
    // the same.
    full.cluster.shutdown().await;
    let full = full.restart_with_clock(&seeds, 0).await;
    all_see_all(&[&first, &second, &third, &full, &edge]).await;
    assert!(
        !edge.cluster.inner.peers.trust().needs_renewal(),
        "it would ask for a new certificate for ever"
    );
}

#[tokio::test]
async fn two_clocks_that_are_equally_wrong_do_not_shut_the_others_out() {
    let first = Node::first("agree-1").await;
    let second = first.join("agree-2", &first).await;
    let one = first.join("agree-3", &first).await;
    let other = first.join("agree-4", &first).await;
    all_see_all(&[&first, &second, &one, &other]).await;
    for node in [&first, &second, &one, &other] {
        node.cluster.shutdown().await;
    }
    let one = one.restart_with_clock(&[], MONTH_MS).await;
    let other = other.restart_with_clock(&[one.cluster.address()], MONTH_MS).await;
    until(|| [&one, &other].iter().all(|node| node.cluster.clock_skew_ms().is_some())).await;
    let (first, second) = (first.restart(&one).await, second.restart(&one).await);
    all_see_all(&[&first, &second, &one, &other]).await;
}

#[tokio::test]
async fn a_full_member_that_boots_in_1970_is_given_what_it_cannot_issue() {
    let first = Node::first("behind-1").await;
    let second = first.join("behind-2", &first).await;
    all_see_all(&[&first, &second]).await;
    let directory = TestDirectory::new("behind-3");
    let_in(&first.directory.host(), &directory.host(), Role::Full, "behind-3").unwrap();
    // It was away for longer than a certificate lasts.
    std::fs::remove_file(directory.0.join("node.certificate")).unwrap();
    let now_ms = i64::try_from(directory.host().clock.unix_ms()).unwrap();
    let host = host_with_clock(&directory, -now_ms);
    let seeds = [first.cluster.address(), second.cluster.address()];
    let behind = Node::start_on(host, directory, config("behind-3", &seeds)).await;
    all_see_all(&[&first, &second, &behind]).await;
    let lasts = || {
        behind.cluster.members().borrow().all[&behind.id()].certificate_expires_at_ms
            > now_ms as u64
    };
    until(lasts).await;
}
