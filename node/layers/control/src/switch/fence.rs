//! The fence on the switch, which rejects steps and commands from a controller that has lost the
//! call.
//!
//! This module formats commands for each kind of fence; `detection` finds out which one a switch
//! has. The scripts and the snippet are in `deploy/freeswitch`.

use fipple_base::hex::to_hex;
pub use fipple_protocol::Fence;
use fipple_protocol::call::StepExtras;
use fipple_protocol::gate::Tenure;
use fipple_protocol::peer::Refusal;
use fipple_protocol::{Inert, inert};

use super::commands::{invalid, judge, name};
use super::scripts::{Reply, Script};

/// The application, and its argument, that runs a step of a call.
///
/// # Errors
/// If the fence cannot carry an argument; it says which and why.
pub(super) fn fenced(fence: Fence, step: &FencedStep<'_>) -> Result<(String, String), Refusal> {
    if fence.checks_steps() {
        application_name(step.application)?;
    }
    let FencedStep { epoch, step, application, argument, extras } = *step;
    if let Some(extras) = extras {
        if fence != Fence::Strict {
            return Err(invalid(
                "fence",
                "callflows need fipple's scripts: `fipple switch install`",
            ));
        }
        let words = callflow_words(application, argument, extras);
        return Ok(("lua".to_owned(), format!("fipple_step.lua {epoch} {step} {words}")));
    }
    match fence {
        Fence::None => Ok((application.to_owned(), argument.to_owned())),
        Fence::Snippet => {
            carried_by_snippet(argument)?;
            let done = step.saturating_sub(1);
            let variables = format!("fipple_run={step}:{epoch};fe={epoch};fd={done};fn={step}");
            let line = format!("%;[{variables};fx={application}:{argument}]step XML fipple");
            Ok(("execute_extension".to_owned(), line))
        }
        Fence::Strict => {
            Ok(("lua".to_owned(), step_script(epoch, &step.to_string(), application, argument)))
        }
    }
}

/// A step as it goes to the switch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FencedStep<'a> {
    pub(crate) epoch: u64,
    /// Its number, from 1.
    pub(crate) step: u32,
    pub(crate) application: &'a str,
    pub(crate) argument: &'a str,
    /// What else a step of a callflow needs.
    pub(crate) extras: Option<&'a StepExtras>,
}

/// A channel that a command affects, and the epoch that it must have; none for any.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct InEpoch {
    pub(crate) channel: String,
    pub(crate) epoch: Option<u64>,
}

impl InEpoch {
    pub(crate) fn new(channel: &str, epoch: Option<u64>) -> Self {
        Self { channel: channel.to_owned(), epoch }
    }
}

/// The result of a `take` or `raise` for one call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Taken {
    /// It has this epoch now.
    Ok(u64),
    /// It already has this epoch, which is at least the requested one.
    Epoch(u64),
    /// There is no such channel.
    Gone,
    /// It has no owner, so its epoch is not raised.
    Unclaimed,
    /// Its lock was never free, or the reply does not mention it.
    Unknown,
}

/// The argument of `lua` that runs an application in a channel: a numbered step, or a command with
/// its key.
pub(super) fn step_script(epoch: u64, step: &str, application: &str, argument: &str) -> String {
    format!("fipple_step.lua {epoch} {step} {application}{}", hex_argument(argument))
}

/// A step of a callflow as `fipple_step.lua` reads it, after its epoch and number.
pub(super) fn callflow_words(application: &str, argument: &str, extras: &StepExtras) -> String {
    let argument = if argument.is_empty() { " -".to_owned() } else { hex_argument(argument) };
    let variables = extras.variables.iter();
    let variables: Vec<_> =
        variables.map(|(name, value)| hex_argument(&format!("{name}={value}"))).collect();
    // Each begins with the space that separates arguments.
    let variables = variables.concat().trim_start().replace(' ', ".");
    format!("{application}{argument} {} {variables}", extras.cursor).trim_end().to_owned()
}

/// The argument of `lua` that runs a commanded application: once per key, and only if the channel
/// still belongs to this call.
pub(super) fn command_script(
    channel: &str,
    call: Option<&InEpoch>,
    id: u64,
    application: &str,
    argument: &str,
) -> String {
    let epoch = match call {
        Some(call) if call.channel != channel => {
            format!("{}:{}", call.channel, epoch_word(call.epoch))
        }
        call => epoch_word(call.and_then(|call| call.epoch)),
    };
    format!("fipple_step.lua {epoch} {} {application}{}", key(id), hex_argument(argument))
}

/// The API command that runs a `uuid_*` command for these channels, if all of them are in their
/// epochs: once for a key, which the first of them keeps.
pub(super) fn run_script(channels: &[InEpoch], id: u64, command: &Inert) -> Inert {
    let (command, arguments) = command.split_once(' ').unwrap_or((command, ""));
    let channels = channels.iter().map(|one| inert!("{}:{}", one.channel, epoch_word(one.epoch)));
    let run = Script::FENCE.verb("run").arg(Inert::join(channels, ",")).arg(key(id)).arg(command);
    if arguments.is_empty() { run.line() } else { run.hex(arguments).line() }
}

/// The API command that sets fipple's own variables, which [`run_script`] may not. It cannot take
/// the call's lock, but the switch compares the epoch just before it sets them.
pub(crate) fn set_in_epoch(call: &str, epoch: u64, assignments: Inert) -> Inert {
    inert!(
        "expand uuid:{} uuid_setvar_multi ${{cond(${{variable_fipple_epoch}} == {} ? \
         {} : stale)}} {}",
        call,
        epoch,
        call,
        assignments
    )
}

/// The API command that raises the epochs of calls and names their owner, if the gate names this
/// tenure.
pub(super) fn take_script(tenure: Tenure, owner: &str, calls: &[(&str, u64)]) -> Inert {
    let calls = calls.iter().map(|(call, epoch)| inert!("{}:{}", call, epoch));
    Script::FENCE.verb("take").arg(tenure).arg(owner).args(calls).line()
}

/// The same for one new call, with a script that costs the switch less.
pub(super) fn take_new_script(tenure: Tenure, owner: &str, call: &str) -> Inert {
    Script::TAKE.command().arg(tenure).arg(owner).arg(inert!("{}:1", call)).line()
}

/// The API command that raises the epochs of calls that have an owner, and leaves it to them, if
/// the gate names this tenure.
pub(super) fn raise_script(tenure: Tenure, calls: &[&str]) -> Inert {
    Script::FENCE.verb("raise").arg(tenure).args(calls).line()
}

/// The API command that makes a channel a leg of a call, if that is in its epoch.
pub(super) fn join_script(leg: &str, call: &str, epoch: u64) -> Inert {
    Script::FENCE.verb("join").arg(leg).arg(inert!("{}:{}", call, epoch)).line()
}

/// The API command that names the flow of a call, if that is in its epoch.
pub(super) fn flow_script(call: &str, epoch: u64, flow: &str) -> Inert {
    let flow = if flow.is_empty() { "-" } else { flow };
    Script::FENCE.verb("flow").arg(inert!("{}:{}", call, epoch)).arg(flow).line()
}

/// The API command that makes a call's script leave after its step, if the call is in its epoch.
pub(super) fn cut_script(call: &str, epoch: u64) -> Inert {
    Script::FENCE.verb("cut").arg(inert!("{}:{}", call, epoch)).line()
}

/// Whether a `take` or `raise` was refused because the gate names another tenure.
pub(crate) fn is_refused_by_gate(answer: &str) -> bool {
    answer.starts_with("-GATE ")
}

/// The result for each call, from the reply to a `take` or `raise`, which has one line per call.
pub(super) fn taken(calls: &[&str], answer: &str) -> Vec<Taken> {
    let mut lines = answer.lines();
    let of_call = |call: &&str| {
        let mut words = lines.next()?.split(' ');
        let (verdict, of) = (words.next()?, words.next()?);
        if of != *call {
            return None;
        }
        match (verdict, words.next()?) {
            (Reply::OK, epoch) => epoch.parse().ok().map(Taken::Ok),
            (_, "epoch") => words.next()?.parse().ok().map(Taken::Epoch),
            (_, "gone") => Some(Taken::Gone),
            (_, "unclaimed") => Some(Taken::Unclaimed),
            _ => None,
        }
    };
    calls.iter().map(of_call).map(|taken| taken.unwrap_or(Taken::Unknown)).collect()
}

/// Interprets the reply to [`run_script`] for a command on `channel`.
///
/// # Errors
/// The fence's own refusals, or the command's.
pub(super) fn judge_run(
    channel: &str,
    id: u64,
    expected: Option<u64>,
    reply: &str,
) -> Result<String, Refusal> {
    let reply = reply.trim();
    let error = Reply(reply).error().unwrap_or_default();
    if let Some(current) = error.strip_prefix("stale") {
        return Err(Refusal::Fenced {
            call: channel.to_owned(),
            epoch: expected.unwrap_or_default(),
            current: current.trim().parse().unwrap_or_default(),
        });
    }
    match error {
        "duplicate" => Err(Refusal::Repeated { id, started: None }),
        // Since the command was built, a leg has joined another call or become a call itself.
        "the command is about another call" | "it is a call itself" => {
            Err(Refusal::NotOwner { owner: None })
        }
        "gone" => Err(Refusal::UnknownChannel { channel: channel.to_owned() }),
        "locked" => Err(Refusal::Overloaded {
            detail: "another command for this call is taking too long".to_owned(),
        }),
        _ => judge(channel, reply),
    }
}

/// Checks an application's name for the scripts and the snippet. No FreeSWITCH application has
/// other characters.
pub(super) fn application_name(application: &str) -> Result<(), Refusal> {
    name("application", application)?;
    if application.contains(['-', '.']) {
        return Err(invalid("application", "must contain only letters, digits and '_'"));
    }
    Ok(())
}

/// The key of a command's id in the switch.
pub(super) fn key(id: u64) -> String {
    format!("k{id:016x}")
}

fn epoch_word(epoch: Option<u64>) -> String {
    epoch.map_or_else(|| "-".to_owned(), |epoch| epoch.to_string())
}

/// Bytes of any kind as one word, with a space before it; nothing for none.
pub(super) fn hex_argument(argument: &str) -> String {
    let space = if argument.is_empty() { "" } else { " " };
    format!("{space}{}", to_hex(argument.as_bytes()))
}

/// The snippet's argument passes through four of FreeSWITCH's parsers, after variables are
/// expanded: a caller's text in a variable could then be read as syntax.
fn carried_by_snippet(argument: &str) -> Result<(), Refusal> {
    let syntax = |c: char| c.is_control() || ";|]'\\$`".contains(c);
    if let Some(found) = argument.chars().find(|c| syntax(*c)) {
        let detail = format!(
            "with fence \"snippet\" it must not contain {found:?}, nor any of ; | ] ' \\ $ ` or \
             control characters. Fence \"strict\" allows them: `fipple switch check` shows how to \
             get it"
        );
        return Err(invalid("argument", &detail));
    }
    if argument.trim() != argument {
        return Err(invalid(
            "argument",
            "with fence \"snippet\" it must not begin or end with a space",
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use fipple_protocol::NodeId;

    use super::*;

    fn step(fence: Fence, argument: &str) -> Result<(String, String), Refusal> {
        fenced(
            fence,
            &FencedStep { epoch: 4, step: 3, application: "playback", argument, extras: None },
        )
    }

    #[test]
    fn a_step_in_the_words_of_each_fence() {
        let words = |fence| step(fence, "a.wav").unwrap();
        assert_eq!(words(Fence::None), ("playback".to_owned(), "a.wav".to_owned()));
        let snippet = "%;[fipple_run=3:4;fe=4;fd=2;fn=3;fx=playback:a.wav]step XML fipple";
        assert_eq!(words(Fence::Snippet), ("execute_extension".to_owned(), snippet.to_owned()));
        let strict = "fipple_step.lua 4 3 playback 612e776176";
        assert_eq!(words(Fence::Strict), ("lua".to_owned(), strict.to_owned()));
        assert_eq!(step(Fence::Strict, "").unwrap().1, "fipple_step.lua 4 3 playback");
    }

    #[test]
    fn strict_carries_every_byte_and_the_snippet_says_which_it_does_not() {
        let line = step(Fence::Strict, "a;b|c]\n\0${x} ž").unwrap().1;
        assert_eq!(line, "fipple_step.lua 4 3 playback 613b627c635d0a00247b787d20c5be");
        for (argument, named) in
            [("a;b", ';'), ("a|b", '|'), ("a]", ']'), ("it's", '\''), ("a\\b", '\\'), ("${x}", '$')]
        {
            let refusal = step(Fence::Snippet, argument).unwrap_err();
            assert!(refusal.to_string().contains(&format!("{named:?}")), "{refusal}");
        }
        assert!(step(Fence::Snippet, "a\nb").is_err() && step(Fence::Snippet, " a").is_err());
        let odd = FencedStep { epoch: 1, step: 1, application: "a b", argument: "", extras: None };
        assert!([Fence::Snippet, Fence::Strict].iter().all(|fence| fenced(*fence, &odd).is_err()));
    }

    #[test]
    fn commands_name_their_channels_their_epochs_and_their_key() {
        let channels = [("a", Some(4)), ("b", None)]
            .map(|(channel, epoch)| InEpoch { channel: channel.to_owned(), epoch });
        assert_eq!(
            run_script(&channels, 0xabc, &"uuid_bridge a b".into()),
            "lua fipple_fence.lua run a:4,b:- k0000000000000abc uuid_bridge 612062"
        );
        let script = |call| command_script("b", call, 1, "playback", "x");
        assert_eq!(script(None), "fipple_step.lua - k0000000000000001 playback 78");
        assert_eq!(script(Some(&channels[0])), "fipple_step.lua a:4 k0000000000000001 playback 78");
        let own = InEpoch { channel: "b".to_owned(), epoch: Some(2) };
        assert_eq!(script(Some(&own)), "fipple_step.lua 2 k0000000000000001 playback 78");
        assert_eq!(join_script("b", "a", 4), "lua fipple_fence.lua join b a:4");
        let tenure = Tenure { node: NodeId::from_bytes([1; 16]), number: 7 };
        assert_eq!(
            take_script(tenure, "n1", &[("a", 5), ("b", 2)]),
            format!("lua fipple_fence.lua take {tenure} n1 a:5 b:2")
        );
        assert_eq!(
            raise_script(tenure, &["a", "b"]),
            format!("lua fipple_fence.lua raise {tenure} a b")
        );
        assert_eq!(flow_script("a", 4, "park"), "lua fipple_fence.lua flow a:4 park");
        assert_eq!(flow_script("a", 4, ""), "lua fipple_fence.lua flow a:4 -");
    }

    #[test]
    fn each_call_has_its_line_in_the_answer() {
        let answer =
            "+OK a 5\n-ERR b epoch 9\n-ERR c gone\n-ERR d locked\n-ERR e unclaimed\n+OK other 1\n";
        let calls = ["a", "b", "c", "d", "e", "f", "g"];
        let expected = [
            Taken::Ok(5),
            Taken::Epoch(9),
            Taken::Gone,
            Taken::Unknown,
            Taken::Unclaimed,
            Taken::Unknown,
            Taken::Unknown,
        ];
        assert_eq!(taken(&calls, answer), expected);
        assert_eq!(taken(&["a"], "-ERR Cannot execute script\n"), [Taken::Unknown]);
        assert!(is_refused_by_gate("-GATE -\n") && !is_refused_by_gate(answer));
    }

    #[test]
    fn the_fences_refusals_are_told_from_the_commands() {
        let judged = |reply| judge_run("a", 7, Some(4), reply);
        assert_eq!(judged("+OK\n"), Ok("+OK".to_owned()));
        assert_eq!(judged("-ERR duplicate\n"), Err(Refusal::Repeated { id: 7, started: None }));
        let fenced = Refusal::Fenced { call: "a".to_owned(), epoch: 4, current: 7 };
        assert_eq!(judged("-ERR stale 7\n"), Err(fenced));
        let unknown = || Err(Refusal::UnknownChannel { channel: "a".to_owned() });
        assert_eq!(
            (judged("-ERR gone\n"), judged("-ERR No such channel!\n")),
            (unknown(), unknown())
        );
        assert!(matches!(judged("-ERR locked\n"), Err(Refusal::Overloaded { .. })));
        assert!(matches!(judged("-ERR Operation failed\n"), Err(Refusal::SwitchRefused { .. })));
    }
}
