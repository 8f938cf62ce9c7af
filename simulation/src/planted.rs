//! Plants bugs, to test that the checkers find them. Most bugs change what the network carries, or
//! the scripts on the switch. Some are in the node itself, in a build that only the simulator uses.

use std::collections::BTreeMap;

use fipple::planted::Planted;

use crate::engine::{Place, World};
use crate::error::Error;
use crate::network::Rewrite;
use crate::scenario::PlantedBug;

/// Plants a bug in a world whose nodes have not started.
pub(crate) fn plant(world: &mut World, bug: PlantedBug) {
    match bug {
        PlantedBug::IgnoredRefusal => {
            rewrite_commands(world, see_no_holder);
            rewrite_events(world, consent);
        }
        PlantedBug::MissedHangups => rewrite_events(world, live_on),
        PlantedBug::ChangedSteps => rewrite_commands(world, set_instead),
        PlantedBug::FailingRest => {
            for node in 0..world.node_count() {
                world.rewrite(Place::Node(node), Place::Client, fail);
            }
        }
        PlantedBug::LostDigits => world.rewrite(Place::Node(0), Place::Client, hide_digits),
        PlantedBug::OwnTokens => world.rewrite(Place::Node(0), Place::Client, mark_token),
        PlantedBug::IgnoredKey => world.rewrite(Place::Client, Place::Node(0), hide_key),
        PlantedBug::ForgottenLeases => rewrite_commands(world, ask_instead_of_renewing),
        PlantedBug::ShortLeases => rewrite_commands(world, renew_for_three_seconds),
        PlantedBug::FloodedQueue => rewrite_commands(world, play_often),
        PlantedBug::IgnoredSync => world.ignore_syncs(),
        PlantedBug::SnapshotBeforeEpoch => world.plant(Planted::SnapshotBeforeEpoch),
        PlantedBug::FinalAdoption => world.plant(Planted::FinalAdoption),
        PlantedBug::AppointsAfterLoss => world.plant(Planted::AppointsAfterLoss),
        PlantedBug::EarlyAcknowledgement => world.plant(Planted::AcknowledgesEarly),
        PlantedBug::EarlyForgetting => world.plant(Planted::ForgetsEarly),
        PlantedBug::LostBase => world.plant_in_documents(fipple_crdt::Planted::LosesBases),
        PlantedBug::EarlyGeneration => {
            world.plant_in_documents(fipple_crdt::Planted::BeginsAnewEarly)
        }
        PlantedBug::LostCursor => world.plant(Planted::LosesCursor),
        PlantedBug::DecidedTwice => world.plant(Planted::DecidesTwice),
        PlantedBug::ToggledTwice => world.plant(Planted::TogglesTwice),
        PlantedBug::ImpatientTakeover => world.plant(Planted::TakesOverImpatiently),
        PlantedBug::HastyAnswer => world.plant(Planted::AnswersHastily),
        PlantedBug::KeptSwitch => world.plant(Planted::NeverHandsBack),
        PlantedBug::UnwatchedOwners => world.plant(Planted::IgnoresReach),
        PlantedBug::LostMessages => world.plant(Planted::LosesMessages),
        PlantedBug::HiddenGaps => world.plant(Planted::HidesGaps),
        PlantedBug::SettledEarly => world.plant(Planted::SettlesEarly),
        PlantedBug::BegunAtPresent => world.plant(Planted::BeginsAtPresent),
        PlantedBug::ForgetsUncopied => world.plant(Planted::ForgetsUncopied),
        PlantedBug::OneOrder => world.plant(Planted::OneOrder),
        PlantedBug::IndexAhead => world.plant(Planted::IndexAhead),
        PlantedBug::NoReserve => world.plant(Planted::NoReserve),
        PlantedBug::ShortDeletes => world.plant_in_documents(fipple_crdt::Planted::ShortDeletes),
        PlantedBug::DoubledMessages => world.plant(Planted::DoublesMessages),
        PlantedBug::ForgedFacts => world.plant(Planted::ForgesFacts),
        PlantedBug::PaidTwice => world.plant(Planted::PaysEverywhere),
        PlantedBug::OldPot => world.plant(Planted::TrustsOldPots),
        PlantedBug::EmptyPot => world.plant(Planted::OpensEmptyPots),
        PlantedBug::LostInTransit => world.plant(Planted::LosesMoneyInTransit),
        PlantedBug::UncopiedDebit => world.plant(Planted::ForgetsDebits),
        PlantedBug::EdgePayment => world.plant(Planted::TrustsEdges),
        PlantedBug::NoRepair => world.plant(Planted::NeverRepairs),
        PlantedBug::NoHandover => world.plant(Planted::LeavesEarly),
        PlantedBug::PartialSums => world.plant(Planted::HidesMissing),
        PlantedBug::UnconfirmedClock => world.plant(Planted::TrustsOwnClock),
        PlantedBug::KeptDuties => world.plant(Planted::HidesFullDisk),
        // It is the workload that believes them.
        PlantedBug::ForgottenWrites => {}
        // They are in the scripts.
        PlantedBug::RepeatedSteps
        | PlantedBug::RepeatedCommands
        | PlantedBug::FallingEpochs
        | PlantedBug::UncheckedEpoch
        | PlantedBug::UnfencedQueue
        | PlantedBug::LentRights
        | PlantedBug::UnpaidCalls
        | PlantedBug::EndlessForwards
        | PlantedBug::ForgottenCallers
        | PlantedBug::DeadAir
        | PlantedBug::AddedTotals
        | PlantedBug::NoGuard
        | PlantedBug::UnlockedPots
        | PlantedBug::SettledEarlyLegs
        | PlantedBug::UnservedCalls
        | PlantedBug::BookedTwice
        | PlantedBug::ForgottenHolds
        | PlantedBug::BookedOtherLength
        | PlantedBug::SweepNeedsNode
        | PlantedBug::SingleCarrier
        | PlantedBug::UnsentTexts
        | PlantedBug::SharedSlot
        | PlantedBug::BlindPickup
        | PlantedBug::LostPosition
        | PlantedBug::OwnHomes
        | PlantedBug::AnyPin
        | PlantedBug::CrashedScript
        | PlantedBug::RefusedCallback
        | PlantedBug::MisroutedCallback
        | PlantedBug::DroppedPhoneCopy
        | PlantedBug::UnusablePhoneCopy
        | PlantedBug::NoRelay
        | PlantedBug::OneTrunk
        | PlantedBug::NoStandby
        | PlantedBug::ForeignRedirect
        | PlantedBug::EjectedWaiters
        | PlantedBug::ForgottenPosition => {}
    }
}

/// The place where the step script executes the requested step or command.
const EXECUTES: &str = "local ran, problem = pcall(perform, method or execute)";

/// Plants a bug in the scripts of a switch, if that is where it belongs, or if they would keep it
/// from doing harm.
///
/// # Errors
/// If the deployed scripts do not say any more what the bug changes.
pub(crate) fn plant_in_scripts(
    scripts: &mut BTreeMap<String, String>,
    bug: PlantedBug,
) -> Result<(), Error> {
    let twice = |which: &str| {
        let again =
            r#"pcall(perform, method or execute) set({ "app_uuid=" .. uuid .. "-" .. step })"#;
        format!("if {which} then {again} end\n{EXECUTES}")
    };
    let (script, deployed, planted) = match bug {
        PlantedBug::RepeatedSteps => ("fipple_step.lua", EXECUTES, twice("not key")),
        PlantedBug::RepeatedCommands => ("fipple_step.lua", EXECUTES, twice("key")),
        PlantedBug::FallingEpochs => {
            let raises = "give_epoch(uuid, current + 1,";
            ("fipple_fence.lua", raises, raises.replace('+', "-"))
        }
        PlantedBug::UncheckedEpoch => {
            ("fipple_step.lua", "if current ~= NUMBERS[epoch] then", "if false then".to_owned())
        }
        PlantedBug::UnfencedQueue => {
            let checks = r#"or epoch ~= "-" and current_epoch(call) ~= NUMBERS[epoch]"#;
            ("fipple_step.lua", checks, String::new())
        }
        // If the script did not know the command, the node would set the position without it.
        PlantedBug::ForgottenPosition => {
            let sets = "return set_progress(calls[1], argv[3], argv[4])";
            ("fipple_fence.lua", sets, "return \"-ERR refused\"".to_owned())
        }
        PlantedBug::UnsentTexts => (
            "fipple_messages.lua",
            "status = send_to(contact, from, body)",
            "status = 200".to_owned(),
        ),
        PlantedBug::LentRights => {
            let notes = "session:setVariable(\"fipple_actor\", is_by_phone";
            let lends = "session:setVariable(\"fipple_device\", of_partner(\"fipple_device\"))";
            ("fipple_arrival.lua", notes, format!("{lends} {notes}"))
        }
        PlantedBug::UnpaidCalls => {
            let leg = "\"outbound_redirect_fatal=true,";
            ("fipple_outside.lua", leg, format!("{leg}fipple_payer=,"))
        }
        PlantedBug::EndlessForwards => {
            ("fipple_legs.lua", "outbound_redirect_info=true,", String::new())
        }
        PlantedBug::ForgottenCallers => {
            let goes_on = "session:execute(\"transfer\", target";
            let waits = "session:execute(\"park\") session:execute(\"log\", \"INFO \" .. target";
            ("fipple_arrival.lua", goes_on, waits.to_owned())
        }
        // Takers find a step running that will be refused. It has to last longer than a death goes
        // unnoticed.
        PlantedBug::FinalAdoption => {
            let marks = "set(marks, are_notes_plain)";
            let waits = r#"if step == "2" then freeswitch.msleep(3000) end"#;
            ("fipple_step.lua", marks, format!("{marks} {waits}"))
        }
        // What the call says is written before the step runs. The longer it waits, the more often
        // another node decides it meanwhile.
        PlantedBug::ToggledTwice => {
            let begins = "refusal = begin_step(is_first, method)";
            // Only for the first owner. A second pause would break the rule about silence first.
            let waits = r#"if cursor and step == "2" and epoch == "1" then
                freeswitch.msleep(2000)
            end"#;
            ("fipple_step.lua", begins, format!("{waits} {begins}"))
        }
        // The script rejects nodes that have lost the gate, which would hide these bugs.
        PlantedBug::IgnoredRefusal | PlantedBug::AppointsAfterLoss => {
            ("fipple_fence.lua", r#"if gate ~= "-" then"#, "if false then".to_owned())
        }
        _ => match in_script(bug) {
            Some((script, deployed, planted)) => (script, deployed, planted.to_owned()),
            None => return Ok(()),
        },
    };
    match scripts.get_mut(script).filter(|text| text.contains(deployed)) {
        Some(text) => *text = text.replacen(deployed, &planted, 1),
        None => {
            let problem = format!("cannot plant {bug:?}: {script} does not contain {deployed:?}");
            return Err(Error::Scenario { problem });
        }
    }
    Ok(())
}

/// The script, what it says, and what a bug in one of the features makes of that.
fn in_script(bug: PlantedBug) -> Option<(&'static str, &'static str, &'static str)> {
    let (pot, credit) = ("fipple_pot.lua", "fipple_credit.lua");
    Some(match bug {
        PlantedBug::AddedTotals => {
            (pot, "math.max(self.taken[switch] or 0, total)", "(self.taken[switch] or 0) + total")
        }
        PlantedBug::NoGuard => (pot, "local GUARD = 2", "local GUARD = -1"),
        PlantedBug::UnlockedPots => {
            (credit, r#"fipplelock/credit.""#, r#"fipplelock/" .. api:execute("create_uuid")"#)
        }
        PlantedBug::SettledEarlyLegs => (
            pot,
            "pot.life = pot.life + 1",
            "pot.life = pot.life + 1 \
             while pot.holds[1] do pot:settle(pot.holds[1].leg, 1, 'lost', now) end",
        ),
        PlantedBug::UnservedCalls => (
            pot,
            "local lack = self:extend(hold)",
            "local lack = argv[0] == 'fipple_credit.lua' and hold.seconds == 0 and 1 \
             or self:extend(hold)",
        ),
        PlantedBug::BookedTwice => (
            pot,
            "booking.amount = amount",
            "booking.amount = amount self.spent = self.spent + amount",
        ),
        PlantedBug::ForgottenHolds => (credit, "if time > ends and", "if false and"),
        PlantedBug::BookedOtherLength => {
            (credit, "variable_answer_uepoch", "variable_start_uepoch")
        }
        PlantedBug::SweepNeedsNode => (credit, "if Files.is_missing(folder) then", "if true then"),
        PlantedBug::DeadAir => ("fipple_step.lua", "if number and ready(session)", "if false"),
        PlantedBug::SingleCarrier => ("fipple_stream.lua", "LOSSES_MAX = 20", "LOSSES_MAX = 1"),
        PlantedBug::SharedSlot => ("fipple_park.lua", r#"place:gsub("%.", " ")"#, "1"),
        PlantedBug::BlindPickup => ("fipple_pickup.lua", r#"lamps[value("presence_id")]"#, "true"),
        PlantedBug::LostPosition => {
            ("fipple_dispatcher.lua", "one.waited_ms > other", "one.waited_ms < other")
        }
        PlantedBug::OwnHomes => (
            "fipple_features.lua",
            "path_of(account), new.text",
            r#"path_of(account), (new.text:gsub("\nhomes [^\n]*", ""))"#,
        ),
        PlantedBug::AnyPin => ("fipple_pins.lua", r#"argv[1] == "right""#, "true"),
        PlantedBug::EjectedWaiters => {
            ("fipple_fence.lua", "elseif is_busy(uuid)", "elseif variable(uuid, 'bridge_to') ~= ''")
        }
        PlantedBug::CrashedScript => {
            ("fipple_emergency.lua", "session:get_uuid()", "session:uuid()")
        }
        PlantedBug::RefusedCallback => ("fipple_callback.lua", "key and expect(key)", "key"),
        PlantedBug::MisroutedCallback => {
            ("fipple_alert.lua", r#"variable("fipple_device", "fipple_actor")"#, "'-'")
        }
        PlantedBug::DroppedPhoneCopy => {
            ("fipple_phones.lua", "os.rename(new_path, path)", "os.remove(new_path)")
        }
        PlantedBug::UnusablePhoneCopy => (
            "fipple_phones.lua",
            "Common.from_hex(hex)",
            r#"Common.from_hex(hex):gsub("a1%-hash", "a2-hash")"#,
        ),
        PlantedBug::NoRelay => ("fipple_ties.lua", "may_relay and peer.relays", "false"),
        PlantedBug::OneTrunk => {
            ("fipple_outside.lua", "if rings < 1 then", "if own:find(',fipple_retry=') then")
        }
        PlantedBug::NoStandby => ("fipple_standby.lua", "spare and tries_next", "false"),
        PlantedBug::ForeignRedirect => {
            ("fipple_redirect.lua", "elseif is_carriers(gateway, addresses, host)", "elseif true")
        }
        _ => return None,
    })
}

/// Makes the scripts of a switch those of the release before, which cannot take over all calls at
/// once, nor correct recovered calls, nor take several steps in one run.
///
/// # Errors
/// If the deployed scripts have changed, so that this has no effect.
pub(crate) fn make_older(scripts: &mut BTreeMap<String, String>) -> Result<(), Error> {
    for (script, present, older) in [
        ("fipple_fence.lua", r#"verb == "takeover""#, r#"verb == "none""#),
        ("fipple_fence.lua", r#"verb == "progress""#, r#"verb == "none""#),
        (
            "fipple_step.lua",
            r#"legs run stream plan quiet ties homes tie_tls digests pending""#,
            r#"legs""#,
        ),
    ] {
        let text = scripts.get_mut(script).filter(|text| text.contains(present));
        let missing = || Error::Scenario { problem: format!("{script} has no {present}") };
        let text = text.ok_or_else(missing)?;
        *text = text.replacen(present, older, 1);
    }
    Ok(())
}

/// What nodes hear of switches.
fn rewrite_events(world: &World, rewrite: Rewrite) {
    each_pair(world, |node, switch| world.rewrite(switch, node, rewrite));
}

/// What nodes say to switches.
fn rewrite_commands(world: &World, rewrite: Rewrite) {
    each_pair(world, |node, switch| world.rewrite(node, switch, rewrite));
}

fn each_pair(world: &World, act: impl Fn(Place, Place)) {
    for node in 0..world.node_count() {
        (0..world.switch_count()).for_each(|switch| act(Place::Node(node), Place::Switch(switch)));
    }
}

/// Makes every gate look free. Otherwise nodes hardly ever try to take one that another node holds.
fn see_no_holder(bytes: &[u8]) -> Option<Vec<u8>> {
    replace_all(bytes, &[("hash select/fipple/gate.", "hash select/fipple/none.")])
}

/// Makes a refusal of the gate a consent, of the same length, so that the frame around it stays
/// right.
fn consent(bytes: &[u8]) -> Option<Vec<u8>> {
    replace_all(
        bytes,
        &[
            ("-ERR key already exists", "+OK  key already exists"),
            ("-ERR Not found", "+OK  Not found"),
        ],
    )
}

/// Gives the events at the end of a call unknown names.
fn live_on(bytes: &[u8]) -> Option<Vec<u8>> {
    replace_all(
        bytes,
        &[
            ("Event-Name: CHANNEL_HANGUP", "Event-Name: CHANNEL_HANGON"),
            ("Event-Name: CHANNEL_DESTROY", "Event-Name: CHANNEL_ENJOYED"),
        ],
    )
}

/// Lets variables be set where something was to be played.
fn set_instead(bytes: &[u8]) -> Option<Vec<u8>> {
    replace_all(bytes, &[(" playback ", " multiset ")])
}

/// Replaces the renewal of leases with a harmless command.
fn ask_instead_of_renewing(bytes: &[u8]) -> Option<Vec<u8>> {
    replace_all(bytes, &[("lua fipple_watchdog.lua renew ", "hash select/fipplelease/none #")])
}

/// Renews leases for three seconds.
fn renew_for_three_seconds(bytes: &[u8]) -> Option<Vec<u8>> {
    let seconds = fipple::switch::Fallback::default().lease_seconds();
    replace_all(bytes, &[(&format!("watchdog.lua renew {seconds} "), "watchdog.lua renew  3 ")])
}

/// Makes a success of REST a failure.
fn fail(bytes: &[u8]) -> Option<Vec<u8>> {
    replace_all(bytes, &[("HTTP/1.1 200 OK", "HTTP/1.1 500 NO")])
}

fn hide_digits(bytes: &[u8]) -> Option<Vec<u8>> {
    replace_all(bytes, &[("&Digits=", "&Hidden=")])
}

fn hide_key(bytes: &[u8]) -> Option<Vec<u8>> {
    replace_all(bytes, &[("idempotency-key:", "idempotency-off:")])
}

/// Makes the space before a token its first character.
fn mark_token(bytes: &[u8]) -> Option<Vec<u8>> {
    replace_all(bytes, &[("idempotency-token: ", "idempotency-token:1")])
}

/// Repeats the commands that play something, more often than a call's private queue holds.
fn play_often(bytes: &[u8]) -> Option<Vec<u8>> {
    repeat(bytes, |command| command.contains(" playback "), 300)
}

/// The bytes with every chosen `sendmsg` repeated so many times.
fn repeat(bytes: &[u8], is_chosen: impl Fn(&str) -> bool, times: usize) -> Option<Vec<u8>> {
    let (mut repeated, mut rest) = (Vec::new(), bytes);
    while let Some(length) = command_length(rest) {
        let (command, others) = rest.split_at(length);
        let text = std::str::from_utf8(command).ok()?;
        let chosen = text.starts_with("sendmsg") && is_chosen(text);
        repeated.extend(command.repeat(if chosen { times } else { 1 }));
        rest = others;
    }
    repeated.extend(rest);
    (repeated.len() > bytes.len()).then_some(repeated)
}

/// The length of the first command, with its body; `None` if it is not complete.
fn command_length(bytes: &[u8]) -> Option<usize> {
    let head = bytes.windows(2).position(|window| window == b"\n\n")? + 2;
    let lines = bytes[..head].split(|byte| *byte == b'\n');
    let body = lines.filter_map(|line| line.strip_prefix(b"content-length: ")).next();
    let body = body.map_or(Some(0), |length| std::str::from_utf8(length).ok()?.parse().ok())?;
    (head + body <= bytes.len()).then_some(head + body)
}

/// The bytes with every old text replaced by a new one of the same length; `None` where there is
/// none.
fn replace_all(bytes: &[u8], replacements: &[(&str, &str)]) -> Option<Vec<u8>> {
    let mut rewritten = None;
    for (old, new) in replacements {
        let mut from = 0;
        while let Some(found) =
            bytes[from..].windows(old.len()).position(|window| window == old.as_bytes())
        {
            let at = from + found;
            let copy = rewritten.get_or_insert_with(|| bytes.to_vec());
            copy[at..at + new.len()].copy_from_slice(new.as_bytes());
            from = at + old.len();
        }
    }
    rewritten
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_becomes_a_consent() {
        assert_eq!(consent(b"+OK\n"), None);
        assert_eq!(consent(b"x-ERR Not found\n").unwrap(), b"x+OK  Not found\n");
        let twice = b"-ERR Not found\n-ERR Not found\n";
        assert_eq!(consent(twice).unwrap(), b"+OK  Not found\n+OK  Not found\n");
        assert!(see_no_holder(b"api hash select/fipple/gate.x\n\n").is_some());
        let event = b"Event-Name: CHANNEL_HANGUP_COMPLETE";
        assert!(live_on(event).is_some_and(|bytes| bytes.len() == event.len()));
    }

    #[test]
    fn commands_are_repeated_whole() {
        let step = "sendmsg u\nexecute-app-name: lua\nexecute-app-arg: fipple_step.lua 1 2 \
                    playback 00\n\n";
        let other = "api status\n\n";
        let often = play_often(format!("{other}{step}{other}").as_bytes()).unwrap();
        assert_eq!(often, format!("{other}{}{other}", step.repeat(300)).as_bytes());
        assert_eq!(play_often(step.replace("playback", "answer").as_bytes()), None);
        let argument = "fipple_step.lua 1 2 playback 00";
        let step = format!("sendmsg u\ncontent-length: {}\n\n{argument}", argument.len());
        let often = play_often(format!("{step}{other}").as_bytes()).unwrap();
        assert_eq!(often, format!("{}{other}", step.repeat(300)).as_bytes());
        assert!(set_instead(step.as_bytes()).is_some_and(|changed| changed.len() == step.len()));
    }

    #[test]
    fn the_deployed_scripts_say_what_is_changed_in_them() {
        for bug in [
            PlantedBug::RepeatedSteps,
            PlantedBug::RepeatedCommands,
            PlantedBug::FallingEpochs,
            PlantedBug::UncheckedEpoch,
            PlantedBug::UnfencedQueue,
            PlantedBug::FinalAdoption,
            PlantedBug::IgnoredRefusal,
            PlantedBug::AppointsAfterLoss,
            PlantedBug::ToggledTwice,
            PlantedBug::ForgottenPosition,
            PlantedBug::LentRights,
            PlantedBug::UnpaidCalls,
            PlantedBug::EndlessForwards,
            PlantedBug::ForgottenCallers,
            PlantedBug::DeadAir,
            PlantedBug::SharedSlot,
            PlantedBug::BlindPickup,
            PlantedBug::LostPosition,
            PlantedBug::OwnHomes,
            PlantedBug::AnyPin,
            PlantedBug::CrashedScript,
            PlantedBug::RefusedCallback,
            PlantedBug::MisroutedCallback,
            PlantedBug::DroppedPhoneCopy,
            PlantedBug::UnusablePhoneCopy,
            PlantedBug::NoRelay,
            PlantedBug::EjectedWaiters,
        ] {
            let deployed = fipple_emulator::Config::default().lua_scripts;
            let mut scripts = deployed.clone();
            plant_in_scripts(&mut scripts, bug).unwrap();
            assert_ne!(scripts, deployed, "{bug:?}");
        }
    }
}
