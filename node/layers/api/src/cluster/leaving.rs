//! This node leaves the cluster, once other members have its data. Also `/v2/cluster/copies`.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::{Method, StatusCode};
use fipple_cluster::planted::Planted;
use fipple_services::redundancy::copies::{Copies, Leaving};
use fipple_services::runtime::http::idempotency::NoKey;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::path::Names;
use fipple_services::runtime::http::refusal::conflict;
use fipple_services::runtime::http::route::{Content, Route, route};
use fipple_services::runtime::state::ApiState;
use fipple_store::journal::Counts;
use tokio::time::sleep;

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
    Success::ok(&state.service::<Copies>()?.redundancy())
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

/// Takes calls and writes again if the request fails, or its client goes away.
struct Resume {
    state: Arc<ApiState>,
    was_serving: bool,
    has_left: bool,
}

impl Drop for Resume {
    fn drop(&mut self) {
        if self.has_left {
            return;
        }
        self.state.documents.set_closed(false);
        self.state.log.set_closed(false);
        self.state.sounds.set_closed(false);
        if self.was_serving {
            self.state.calls.resume();
        }
    }
}

/// Leaves, and returns what was left behind by force; none if that is not known.
pub(crate) async fn leave(state: &Arc<ApiState>, force: bool) -> Result<Option<Counts>, Failure> {
    let leaving = state.service::<Copies>()?.begin_leaving().ok_or_else(|| {
        conflict("handing_over", "This node is already handing over its data.".to_owned())
    })?;
    // This may take hours, so the node keeps working. The second pass covers what came meanwhile.
    hand_over(state, &leaving, force).await?;
    if let Some(switch) = state.catalog.now().managed_by(state.cluster.local()) {
        crate::switches::added::check_idle(state, &switch.name).await?;
    }
    let was_serving = state.cluster.members().borrow().is_alive(state.cluster.local());
    let mut resume = Resume { state: Arc::clone(state), was_serving, has_left: false };
    state.ask_calls(|calls| async move { calls.drain().await }).await;
    state.log.set_closed(true);
    state.sounds.set_closed(true);
    if state.log.all_waiting().await.is_ok_and(|accounts| !accounts.is_empty()) {
        sleep(DELIVERY_PAUSE).await;
    }
    let left = hand_over(state, &leaving, force).await?;
    state.documents.set_closed(true);
    let are_documents_safe = hand_over_documents(state, force).await?;
    if left.is_none_or(|left| left.cdrs + left.log_entries > 0) {
        let node = state.cluster.local();
        let loss = state.log.loss_of(node, state.name_of(node));
        state.log.record_loss(node, loss).await;
    }
    let cluster = state.cluster.clone();
    let farewell = async move {
        cluster.leave().await.map(|()| {
            resume.has_left = true;
            drop(resume);
        })
    };
    state.calls.on_control_thread(farewell).await?;
    Ok(left.filter(|left| are_documents_safe || left.total() > 0))
}

/// Returns whether other members are known to have all changes.
async fn hand_over_documents(state: &ApiState, force: bool) -> Result<bool, Failure> {
    let problem = match state.documents.hand_over_all(&state.cluster).await {
        Ok(None) => return Ok(true),
        Ok(Some(database)) => format!(
            "No other member has confirmed the latest changes to the database {database}. Check \
             that one that keeps it is up, and that both nodes can write to their disks"
        ),
        Err(error) => format!("This node cannot hand over its documents: {error}"),
    };
    if !force {
        return Err(last_copy(&problem));
    }
    tracing::warn!(problem, "leaving by force, so changes to documents may be lost");
    Ok(false)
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
    Err(last_copy(&problem))
}

fn last_copy(problem: &str) -> Failure {
    let message = format!(
        "{problem}. This node is still a member. Fix this and try again, or run `fipple leave \
         --force` to leave and lose that data."
    );
    conflict("last_copy", message)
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
        format!("{} {why}", state.name_of(member.node))
    });
    others.collect::<Vec<_>>().join(", ")
}
