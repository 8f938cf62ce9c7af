//! This node leaves the cluster, once other members have its data. Also `/v2/cluster/copies`.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::{Method, StatusCode};
use fipple_cluster::planted::Planted;
use fipple_control::calls::Calls;
use fipple_services::copies::Leaving;
use fipple_store::journal::Counts;
use tokio::time::sleep;

use crate::http::idempotency::NoKey;
use crate::http::outcome::{Failure, Success};
use crate::http::path::Names;
use crate::http::refusal::conflict;
use crate::http::route::{Content, Route, route};
use crate::state::ApiState;

/// Time for webhook requests in progress to end, and for their receivers' positions to be saved.
const DELIVERY_PAUSE: Duration = Duration::from_secs(3);

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(Method::GET, "/v2/cluster/copies", copies, "Count the data that has only one copy")
            .describe("An edge counts only its own data.")
            .returns(Content::Data("Copies")),
        route(Method::DELETE, "/v2/cluster/losses/{id}", accept_loss, "Accept a loss of records")
            .describe("`id` is the former member's ID or name. Sums count as complete again.")
            .returns(Content::Data("Copies"))
            .errors(&[404]),
    ]
}

async fn copies(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    Success::ok(&state.copies.redundancy())
}

async fn accept_loss(
    State(state): State<Arc<ApiState>>,
    Names(id_or_name): Names<String>,
    _: NoKey,
) -> Result<Success, Failure> {
    let mut losses = state.log.losses();
    losses.retain(|node, loss| loss.name == id_or_name || node.to_string() == id_or_name);
    if losses.is_empty() {
        let message = format!("No records are known to have been lost with {id_or_name}.");
        return Err(Failure::new(StatusCode::NOT_FOUND, "unknown_member", message));
    }
    for (node, loss) in losses {
        state.log.accept_loss(node, loss).await;
    }
    copies(State(state)).await
}

/// Takes calls again if the request fails, or its client goes away.
struct Resume(Option<Calls>);

impl Drop for Resume {
    fn drop(&mut self) {
        if let Some(calls) = &self.0 {
            calls.resume();
        }
    }
}

/// Leaves, and returns what was left behind by force; none if that is not known.
pub(crate) async fn leave(state: &ApiState, force: bool) -> Result<Option<Counts>, Failure> {
    let leaving = state.copies.begin_leaving().ok_or_else(|| {
        conflict("handing_over", "This node is already handing over its data.".to_owned())
    })?;
    // This may take hours, so the node keeps working. The second pass covers what came meanwhile.
    hand_over(state, &leaving, force).await?;
    if let Some(switch) = state.catalog.now().managed_by(state.cluster.local()) {
        crate::switches::added::check_idle(state, &switch.name).await?;
    }
    let was_serving = state.cluster.members().borrow().is_alive(state.cluster.local());
    let mut resume = Resume(was_serving.then(|| state.calls.clone()));
    state.ask_calls(|calls| async move { calls.drain().await }).await;
    let closed = (state.log.close(), state.sounds.close());
    if state.log.all_waiting().await.is_ok_and(|accounts| !accounts.is_empty()) {
        sleep(DELIVERY_PAUSE).await;
    }
    let left = hand_over(state, &leaving, force).await?;
    if left.is_none_or(|left| left.cdrs + left.log_entries > 0) {
        let node = state.cluster.local();
        let loss = state.log.loss_of(node, state.copies.name_of(node));
        state.log.record_loss(node, loss).await;
    }
    let cluster = state.cluster.clone();
    let farewell = async move {
        cluster.leave().await.map(|()| {
            resume.0 = None;
            drop((resume, closed));
        })
    };
    state.calls.on_control_thread(farewell).await?;
    Ok(left)
}

async fn hand_over(
    state: &ApiState,
    leaving: &Leaving,
    force: bool,
) -> Result<Option<Counts>, Failure> {
    if state.host.bugs().has(Planted::LeavesEarly) {
        return Ok(Some(Counts::default()));
    }
    let problem = match leaving.hand_over().await {
        Ok(left) if force || left.total() == 0 => return Ok(Some(left)),
        Err(_) if force => return Ok(None),
        Ok(left) => format!("This node has the only copy of {left}: {}", obstacles(state)),
        Err(error) => format!("This node cannot hand over its data: {error}"),
    };
    let message = format!(
        "{problem}. It is still a member. Fix this and try again, or run `fipple leave --force` \
         to leave and lose that data."
    );
    Err(conflict("last_copy", message))
}

/// Why each of the other full members has not taken it.
fn obstacles(state: &ApiState) -> String {
    let others = state.log.other_full_members().into_iter().map(|member| {
        let why = if !member.is_up {
            "is down"
        } else if member.is_draining {
            "is draining"
        } else if !member.can_store {
            "cannot write to its disk"
        } else if !member.can_transfer {
            "needs an upgrade"
        } else {
            "did not take it (check its log, and that its record_days is not lower)"
        };
        format!("{} {why}", state.copies.name_of(member.node))
    });
    others.collect::<Vec<_>>().join(", ")
}
