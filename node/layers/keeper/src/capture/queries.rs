//! Answers the queries of [`fipple_services::managed::diagnostics`].

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::time::Duration;

use fipple_cluster::net::{BoxStream, Locked};
use fipple_rest::operator::SipGapReason;
use fipple_services::managed::diagnostics::{Answer, Found, MESSAGE_MAX_BYTES, Query};
use fipple_services::runtime::http::admin_key::KeyDigest;
use fipple_store::retention::{Order, Rules, Subject};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::task::yield_now;
use tokio::time::{sleep, timeout};

use super::Worker;
use crate::{ROUND, log_excerpt};

/// Concurrent queries, of up to a megabyte each. Further ones wait.
const QUERIES_MAX: usize = 8;

/// The node writes and reads at once.
const IO_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) async fn serve(worker: &Worker) {
    let mut listener = loop {
        if let Ok(bound) = worker.host.network.listen_tcp((Ipv4Addr::LOCALHOST, 0).into()).await {
            break bound;
        }
        sleep(ROUND).await;
    };
    worker.capture.0.locked().queries = listener.local_address().ok();
    let mut queries = FuturesUnordered::new();
    loop {
        tokio::select! {
            biased;
            Some(_) = queries.next() => {}
            accepted = listener.accept(), if queries.len() < QUERIES_MAX => match accepted {
                Ok((stream, _)) => queries.push(respond(worker, stream)),
                // Out of file descriptors.
                Err(_) => sleep(ROUND).await,
            },
        }
    }
}

async fn respond(worker: &Worker, mut stream: BoxStream) -> Option<()> {
    let query = async {
        let mut lines = BufReader::new((&mut stream).take(MESSAGE_MAX_BYTES)).lines();
        let given = KeyDigest::of(lines.next_line().await.ok()??.as_bytes());
        if given != KeyDigest::of(worker.machine.password.as_bytes()) {
            return None;
        }
        serde_json::from_str(&lines.next_line().await.ok()??).ok()
    };
    let query = timeout(IO_TIMEOUT, query).await.ok()??;
    let answer = serde_json::to_vec(&answer(worker, query).await).ok()?;
    timeout(IO_TIMEOUT, stream.write_all(&answer)).await.ok()?.ok()
}

async fn answer(worker: &Worker, query: Query) -> Answer {
    Ok(match query {
        Query::Log => Found::Log(log_excerpt::read(&worker.folder, &worker.machine)),
        _ if worker.own_sockets().is_none() => {
            let is_harmful = worker.capture.0.locked().is_harmless == Some(false);
            return Err(if is_harmful { SipGapReason::LosesVia } else { SipGapReason::Off });
        }
        Query::Dialogs(filter) => Found::Dialogs(worker.buffer.locked().list(&filter)),
        Query::Trace { call_ids } => Found::Trace(worker.buffer.locked().trace(&call_ids)),
        Query::Erase(orders) => {
            let (is_erased, call_ids) = (erased_by(orders), worker.buffer.locked().call_ids());
            for call_id in call_ids {
                worker.buffer.locked().erase(&call_id, &is_erased);
                // It takes seconds, during which SIP keeps arriving.
                yield_now().await;
            }
            Found::Erased
        }
    })
}

/// SIP does not say whose account it is. So an erased number goes from all accounts, and an erased
/// account takes everything up to that moment with it.
fn erased_by(orders: Vec<Order>) -> impl Fn(u64, &str) -> bool {
    let of_accounts = orders.iter().filter(|order| order.subject == Subject::Account);
    let all_until_ms = of_accounts.map(|order| order.at_ms).max();
    let accounts: BTreeSet<_> = orders.iter().map(|order| order.account.clone()).collect();
    let numbered = orders.into_iter().enumerate().map(|(id, order)| (id.to_string(), order));
    let rules = Rules::of(numbered.collect());
    move |at_ms, text| {
        Some(at_ms) <= all_until_ms
            || accounts.iter().any(|account| rules.mentions(account, at_ms, text.into()))
    }
}
