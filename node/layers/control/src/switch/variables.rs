//! The channel variables in which a call keeps its state. `deploy/freeswitch/README.md` lists them.

/// The epoch of a call's control. The dialplan hands a call to fipple by setting it to 0 before it
/// parks the call.
pub(crate) const EPOCH_VARIABLE: &str = "fipple_epoch";
/// The variable that names the node that owns the call.
pub(crate) const OWNER_VARIABLE: &str = "fipple_owner";
/// The variable that says how many steps of the flow are done.
pub(crate) const DONE_VARIABLE: &str = "fipple_done";
/// The variable that says which step runs in a fenced channel, and in which epoch it was sent:
/// `step:epoch`.
pub(crate) const RUN_VARIABLE: &str = "fipple_run";
/// The variable that names the run of the switch (`Core-UUID`) in which the call was given its
/// epoch.
pub(crate) const CORE_VARIABLE: &str = "fipple_core";
/// The variable that keeps the epoch with which `sofia recover` has brought the call back.
pub(crate) const SAVED_VARIABLE: &str = "fipple_saved";
/// The variable that says which version these variables have.
pub(crate) const FORMAT_VARIABLE: &str = "fipple_format";
/// The version of these variables that this node writes. A node also reads the next version, with
/// the same meaning, because a cluster is upgraded node by node.
pub(crate) const FORMAT: u32 = 1;
/// The variable by which a leg names the call that it belongs to.
pub(crate) const CALL_VARIABLE: &str = "fipple_call";
/// The variable that holds the keys of the latest commands.
pub(crate) const KEYS_VARIABLE: &str = "fipple_keys";
/// The variable that holds the digits which the last command has collected, after its key.
pub(crate) const COLLECTED_VARIABLE: &str = "fipple_collected";
/// The variable that holds the cause of the last failed command, after its key.
pub(crate) const FAILED_VARIABLE: &str = "fipple_failed";
/// The variable that holds what the switch answered when fipple's extension set the call's timer.
pub(crate) const TIMER_VARIABLE: &str = "fipple_timer";
/// The variable that names the call's flow.
pub(crate) const FLOW_VARIABLE: &str = "fipple_flow";
/// The variable that names the flow that fipple has run or ended: `deploy/freeswitch/fipple.xml`
/// explains it.
pub(crate) const LEFT_VARIABLE: &str = "fipple_left";
/// The variable with the uuid derived from a client's key, on the channels of the call that was
/// started with that key. Phones that ring together cannot have that uuid themselves.
pub(crate) const REQUEST_VARIABLE: &str = "fipple_request";
/// The variable with the position and the outcome of the last step of a callflow.
pub(crate) const PLACE_VARIABLE: &str = "fipple_place";

/// The running step and its epoch, from the channel's marker `step:epoch`. None if that step is
/// done.
pub(crate) fn running_mark(mark: &str, done: u32) -> Option<(u32, u64)> {
    let (step, epoch) = mark.split_once(':')?;
    let (step, epoch) = (step.parse().ok()?, epoch.parse().ok()?);
    (done.checked_add(1) == Some(step)).then_some((step, epoch))
}

/// Global: whether the switch has a keeper that sets the next two.
pub(crate) const HAS_TERMS: &str = "fipple_has_terms";
/// Global: set once the calls of its predecessor are back.
pub const RESTORED: &str = "fipple_restored";
/// Global: the term in which it serves; 0 outside a pair.
pub const TERM: &str = "fipple_term";
/// Global: `true` while a planned move is wanted, or [`MOVE_REFUSED`].
pub const MOVE: &str = "fipple_move";
/// The keeper's answer during an emergency call.
pub const MOVE_REFUSED: &str = "emergency";

#[cfg(test)]
mod tests {
    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("fence", "FORMAT", super::FORMAT);
    }
}
