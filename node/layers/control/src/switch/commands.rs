//! Translates channel commands into FreeSWITCH commands.
//!
//! Their files, dial strings and values are the operator's, and stay raw. A route of an account
//! must make its own [`Inert`] first.

use fipple_callflow::{STREAM_SCRIPT, is_cause};
use fipple_protocol::call::{Action, CollectDigits, RECORD_MAX_SECONDS};
use fipple_protocol::peer::{ChannelCommand, DigitsWanted, Refusal};
use fipple_protocol::{Inert, inert};

use super::fence::{Fence, InEpoch};

/// The most keys that one `dtmf` sends: more than any number, card or code has. FreeSWITCH takes a
/// fifth of a second for each.
pub const DTMF_DIGITS_MAX: usize = 64;

/// What a party hears on hold: the stream that FreeSWITCH's own configuration names for this.
const HOLD_MUSIC: &str = "local_stream://moh";

/// The channel variable that receives the digits of `collect_digits`.
const DIGITS_VARIABLE: &str = "collected_digits";

/// A command in FreeSWITCH's syntax.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SwitchCommand {
    /// A short API command.
    Api(Inert),
    /// An API command that may take its time.
    Job(Inert),
    /// A dialplan application in the channel's own thread, after those already queued. If it is
    /// `alone`, later ones wait for it to end.
    Execute { application: String, argument: String, alone: bool },
}

/// The state of the switch and its channels that sending a command reads and updates.
pub(crate) trait SwitchFacts {
    /// Whether the channel exists.
    fn has_channel(&self, uuid: &str) -> bool;
    /// Whether the channel is parked.
    fn is_parked(&self, uuid: &str) -> bool;
    /// Whether the channel is connected to another one.
    fn is_bridged(&self, uuid: &str) -> bool;
    /// Whether the switch knows the dialplan application.
    fn has_application(&self, name: &str) -> bool;
    /// Which fence the switch has.
    fn fence(&self) -> Fence;
    /// The channels that a command has to name to the fence, so that it may touch these, and the
    /// epochs that they have.
    fn in_epochs(&self, channels: &[&str]) -> Vec<InEpoch>;
    /// The call and epoch that a channel checks against; none if it has none.
    fn epoch_in(&self, channel: &str) -> Option<InEpoch>;
    /// Notes that an execution is about to be put into the channel's own queue.
    ///
    /// # Errors
    /// If too many wait there already.
    fn enqueue(&self, uuid: &str, event_uuid: &str) -> Result<(), Refusal>;
    /// Notes that it was not put there after all.
    fn dequeue(&self, uuid: &str, event_uuid: &str);
}

/// Translates a command for a channel that exists.
///
/// # Errors
/// If the switch would misread an argument, or be harmed by it: it hangs up a call that asks for an
/// unknown application, and wedges one that is bridged to itself.
pub(crate) fn translate(
    uuid: &str,
    command: &ChannelCommand,
    facts: &impl SwitchFacts,
) -> Result<SwitchCommand, Refusal> {
    let api = |line: Inert| Ok(SwitchCommand::Api(line));
    word("channel", uuid)?;
    match command {
        // Unlike the application, this does not wait behind a playback.
        ChannelCommand::Answer => api(inert!("uuid_answer {}", uuid)),
        ChannelCommand::Hangup { cause } => {
            let cause = cause.as_deref().unwrap_or("NORMAL_CLEARING");
            // The switch replaces a cause that it does not know with NORMAL_CLEARING.
            if !is_cause(cause) && cause.parse::<u16>().is_err() {
                let detail = "must be a cause that FreeSWITCH knows, such as USER_BUSY";
                return Err(invalid("cause", detail));
            }
            api(inert!("uuid_kill {} {}", uuid, cause))
        }
        ChannelCommand::Park => api(inert!("uuid_park {}", uuid)),
        ChannelCommand::Play { file } if facts.is_parked(uuid) => execute("playback", file, facts),
        ChannelCommand::Play { file } if facts.fence() == Fence::Strict => {
            // The channel is busy, perhaps for the rest of the call. The playback nests inside the
            // running application, unless that one was sent `alone`.
            Ok(SwitchCommand::Execute {
                application: "playback".to_owned(),
                argument: file.clone(),
                alone: false,
            })
        }
        ChannelCommand::Play { file } => {
            word("file", file)?;
            // uuid_broadcast reads the text before '::' as an application, and treats quotes and
            // backslashes as syntax.
            if file.contains("::") || file.contains(['\'', '\\']) {
                let detail =
                    "must not contain '::', quotes or backslashes while the channel is busy";
                return Err(invalid("file", detail));
            }
            api(inert!("uuid_broadcast {} {} aleg", uuid, Inert::trusted(file)))
        }
        ChannelCommand::Transfer { extension, dialplan, context } => {
            word("extension", extension)?;
            let dialplan = dialplan.as_deref().unwrap_or("XML");
            let context = context.as_deref().unwrap_or("default");
            name("dialplan", dialplan)?;
            name("context", context)?;
            api(inert!(
                "uuid_transfer {} {} {} {}",
                uuid,
                Inert::trusted(extension),
                dialplan,
                context
            ))
        }
        ChannelCommand::Bridge { to } if to == uuid => {
            Err(invalid("to", "a channel cannot be bridged to itself"))
        }
        ChannelCommand::Bridge { to } if facts.has_channel(to) => {
            word("to", to)?;
            Ok(SwitchCommand::Job(inert!("uuid_bridge {} {}", uuid, to)))
        }
        ChannelCommand::Bridge { to } => execute("bridge", to, facts),
        ChannelCommand::Intercept { of } if of == uuid => {
            Err(invalid("of", "a channel cannot intercept itself"))
        }
        ChannelCommand::Intercept { of } => {
            word("of", of)?;
            if !facts.has_channel(of) {
                return Err(invalid("of", "there is no such channel on the same switch"));
            }
            execute("intercept", of, facts)
        }
        ChannelCommand::Set { name: variable, value } => api(set(uuid, variable, value)?),
        ChannelCommand::Execute { application, argument } if is_stream(command) => {
            let (application, argument) = (application.clone(), argument.clone());
            Ok(SwitchCommand::Execute { application, argument, alone: false })
        }
        ChannelCommand::Execute { application, argument } => execute(application, argument, facts),
        // With `all` it would also drop the queue, including a flow's steps and their markers.
        ChannelCommand::Break => api(inert!("uuid_break {}", uuid)),
        // Not uuid_hold: its music waits behind a flow's bridge, and ending it then takes 5 s.
        ChannelCommand::Hold if facts.is_bridged(uuid) => {
            api(inert!("uuid_displace {} start {}", uuid, HOLD_MUSIC))
        }
        ChannelCommand::Hold => Err(invalid(
            "hold",
            "nobody else is on this call. To play music to the caller, use `play \
             local_stream://moh`",
        )),
        ChannelCommand::Unhold => api(inert!("uuid_displace {} stop {}", uuid, HOLD_MUSIC)),
        ChannelCommand::Mute => api(inert!("uuid_audio {} start read mute 1", uuid)),
        ChannelCommand::Unmute => api(inert!("uuid_audio {} stop", uuid)),
        ChannelCommand::Dtmf { digits } => {
            keys(digits)?;
            api(inert!("uuid_send_dtmf {} {}", uuid, digits))
        }
        ChannelCommand::Record { file, limit_seconds } => {
            path(file)?;
            let limit = match limit_seconds {
                None => Inert::default(),
                Some(seconds) if (1..=RECORD_MAX_SECONDS).contains(seconds) => {
                    inert!(" {}", seconds)
                }
                Some(_) => {
                    let detail = format!("must be from 1 to {RECORD_MAX_SECONDS}");
                    return Err(invalid("limit_seconds", &detail));
                }
            };
            api(inert!("uuid_record {} start {}{}", uuid, Inert::trusted(file), limit))
        }
        ChannelCommand::StopRecording { file: Some(file) } => {
            path(file)?;
            api(inert!("uuid_record {} stop {}", uuid, Inert::trusted(file)))
        }
        ChannelCommand::StopRecording { file: None } => {
            api(inert!("uuid_record {} stop all", uuid))
        }
        ChannelCommand::CollectDigits(_) if facts.fence() != Fence::Strict => Err(invalid(
            "collect_digits",
            "the switch needs fipple's scripts for this: `fipple switch install`",
        )),
        ChannelCommand::CollectDigits(wanted) => {
            execute("play_and_get_digits", &digits_argument(wanted)?, facts)
        }
    }
}

fn digits_argument(wanted: &DigitsWanted) -> Result<String, Refusal> {
    let DigitsWanted { prompt, min, max, tries, timeout_ms, terminators, .. } = wanted.clone();
    let silence = || "silence_stream://250".to_owned();
    let digits = CollectDigits {
        min,
        max,
        tries,
        timeout_ms,
        terminators,
        prompt,
        invalid_prompt: wanted.invalid_prompt.clone().unwrap_or_else(silence),
        variable: DIGITS_VARIABLE.to_owned(),
        pattern: wanted.pattern.clone().unwrap_or_else(|| r"\d+".to_owned()),
    };
    let step = Action::CollectDigits(digits).lower();
    Ok(step.map_err(|wrong| invalid(wrong.field, &wrong.problem))?.argument)
}

/// Checks for keys that a phone can send. FreeSWITCH reads `@` and what follows as a duration.
fn keys(digits: &str) -> Result<(), Refusal> {
    let is_key = |key: char| key.is_ascii_digit() || "*#ABCDabcdWw".contains(key);
    if digits.is_empty() || digits.len() > DTMF_DIGITS_MAX || !digits.chars().all(is_key) {
        let detail =
            format!("must be 1 to {DTMF_DIGITS_MAX} keys: 0 to 9, *, #, A to D, or W for a pause");
        return Err(invalid("digits", &detail));
    }
    Ok(())
}

/// Checks the path of a file for the switch to write. The switch splits arguments at spaces,
/// interprets quotes and backslashes, and does not expand variables here. It would resolve a
/// relative path in a directory of its own, and read leading braces as settings.
fn path(file: &str) -> Result<(), Refusal> {
    word("file", file)?;
    let is_absolute = file.starts_with('/') || file.as_bytes().get(1) == Some(&b':');
    if !is_absolute || file.contains(['\'', '"', '\\', '$', '{', '}', '[', ']']) {
        let detail = "must be an absolute path without quotes, backslashes, brackets or $";
        return Err(invalid("file", detail));
    }
    Ok(())
}

/// The channels that a command for `channel` is about.
pub(super) fn channels_of<'a>(channel: &'a str, command: &'a ChannelCommand) -> Vec<&'a str> {
    match command {
        ChannelCommand::Bridge { to } => vec![channel, to],
        _ => vec![channel],
    }
}

/// Whether a command sends the call elsewhere, so that its flow ends.
pub(crate) fn moves_call(command: &ChannelCommand) -> bool {
    matches!(
        command,
        ChannelCommand::Park
            | ChannelCommand::Transfer { .. }
            | ChannelCommand::Bridge { .. }
            | ChannelCommand::Intercept { .. }
    ) || is_stream(command)
}

/// Whether a command lets the caller talk to a program. To the switch, that is a `bridge`.
fn is_stream(command: &ChannelCommand) -> bool {
    let ChannelCommand::Execute { application, argument } = command else { return false };
    let rest = argument.strip_prefix(STREAM_SCRIPT).filter(|_| application == "lua");
    rest.is_some_and(|rest| rest.starts_with(" talk ") || rest.starts_with(" last "))
}

/// Whether a command dials a party, and so may fail after the channel has started to run it.
pub(crate) fn dials(command: &ChannelCommand) -> bool {
    match command {
        ChannelCommand::Bridge { to } => to.contains('/'),
        ChannelCommand::Execute { application, .. } => {
            application == "bridge" || is_stream(command)
        }
        _ => false,
    }
}

/// Interprets the reply to a channel command.
///
/// # Errors
/// The switch's error text, unless it means that there is no such channel.
pub fn judge(uuid: &str, reply: &str) -> Result<String, Refusal> {
    let reply = reply.trim();
    if !reply.starts_with('-') {
        return Ok(reply.to_owned());
    }
    // uuid_* commands, sendmsg, uuid_bridge and uuid_broadcast each say it in their own way
    // (transcripts c_api_bgapi/api_replies, d_sendmsg/execute_basic and
    // m_transfer/uuid_bridge_bad).
    let missing = [
        "-ERR No such channel",
        "-ERR invalid session id",
        "-ERR Invalid uuid",
        "-ERR invalid uuid",
        "-ERR Cannot locate session",
    ];
    if missing.iter().any(|words| reply.starts_with(words)) {
        return Err(Refusal::UnknownChannel { channel: uuid.to_owned() });
    }
    // The replies to `hold` and `unhold` refer to the commands that implement them.
    let reply = match reply {
        "-ERR Cannot displace session!" => "the channel is already on hold",
        "-ERR Cannot stop displace session!" => "the channel is not on hold",
        reply => reply,
    };
    Err(Refusal::SwitchRefused { reply: reply.to_owned() })
}

/// Explains a refusal of this command. `uuid_bridge` reports channels as invalid if it cannot
/// connect them, although both exist.
pub(crate) fn explained(
    refusal: Refusal,
    channel: &str,
    command: &ChannelCommand,
    facts: &impl SwitchFacts,
) -> Refusal {
    match command {
        ChannelCommand::Bridge { to }
            if matches!(refusal, Refusal::UnknownChannel { .. })
                && facts.has_channel(channel)
                && facts.has_channel(to) =>
        {
            let reply = "neither call has been answered: answer one of them first";
            Refusal::SwitchRefused { reply: reply.to_owned() }
        }
        _ => refusal,
    }
}

fn execute(
    application: &str,
    argument: &str,
    facts: &impl SwitchFacts,
) -> Result<SwitchCommand, Refusal> {
    if !facts.has_application(application) {
        let detail =
            format!("the switch has no application {application:?}, and would hang up the call");
        return Err(invalid("application", &detail));
    }
    // A bridge lasts as long as the conversation, so a playback must not wait for it to end.
    let alone = !["bridge", "intercept"].contains(&application);
    Ok(SwitchCommand::Execute {
        application: application.to_owned(),
        argument: argument.to_owned(),
        alone,
    })
}

fn set(uuid: &str, variable: &str, value: &str) -> Result<Inert, Refusal> {
    name("name", variable)?;
    if variable.starts_with("fipple_") {
        return Err(invalid("name", "variables that begin with fipple_ are reserved for fipple"));
    }
    // The switch trims the ends, and takes a backslash or a quote for its own syntax.
    if value.contains(['\n', '\r', '\0', '\\', '\'']) || value.trim() != value {
        let detail = "must not contain line breaks, zero bytes, backslashes or ', and must not \
                      begin or end with a space";
        return Err(invalid("value", detail));
    }
    Ok(inert!("uuid_setvar {} {} {}", uuid, variable, Inert::trusted(value)))
}

/// An argument that ends with the next space, and is no option.
pub fn word(argument: &str, text: &str) -> Result<(), Refusal> {
    if text.is_empty()
        || text.starts_with('-')
        || text.contains(|c: char| c.is_whitespace() || c.is_control())
    {
        return Err(invalid(
            argument,
            "must be one word without spaces, and must not begin with -",
        ));
    }
    Ok(())
}

/// An argument that is a plain name.
pub fn name(argument: &str, text: &str) -> Result<(), Refusal> {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.');
    if text.is_empty() || text.starts_with('-') || !text.bytes().all(plain) {
        return Err(invalid(
            argument,
            "must contain only letters, digits, '_', '-' and '.', and must not begin with -",
        ));
    }
    Ok(())
}

pub fn invalid(argument: &str, detail: &str) -> Refusal {
    Refusal::InvalidArgument { detail: format!("{argument}: {detail}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Facts(Fence);

    impl SwitchFacts for Facts {
        fn has_channel(&self, uuid: &str) -> bool {
            ["a", "b"].contains(&uuid)
        }
        fn is_parked(&self, uuid: &str) -> bool {
            uuid == "a"
        }
        fn is_bridged(&self, uuid: &str) -> bool {
            uuid == "b"
        }
        fn has_application(&self, name: &str) -> bool {
            ["playback", "bridge", "intercept", "echo", "play_and_get_digits"].contains(&name)
        }
        fn fence(&self) -> Fence {
            self.0
        }
        fn in_epochs(&self, _: &[&str]) -> Vec<InEpoch> {
            Vec::new()
        }
        fn epoch_in(&self, _: &str) -> Option<InEpoch> {
            None
        }
        fn enqueue(&self, _: &str, _: &str) -> Result<(), Refusal> {
            Ok(())
        }
        fn dequeue(&self, _: &str, _: &str) {}
    }

    fn line(uuid: &str, command: ChannelCommand) -> String {
        match translate(uuid, &command, &Facts(Fence::None)).unwrap() {
            SwitchCommand::Api(line) => line.into(),
            SwitchCommand::Job(line) => format!("job {line}"),
            SwitchCommand::Execute { application, argument, alone } => {
                format!("execute {application} {argument}{}", if alone { " alone" } else { "" })
            }
        }
    }

    fn json(text: &str) -> ChannelCommand {
        serde_json::from_str(text).unwrap()
    }

    #[test]
    fn commands_in_the_words_of_the_switch() {
        assert_eq!(line("a", ChannelCommand::Answer), "uuid_answer a");
        assert_eq!(line("a", json(r#"{"action":"hangup"}"#)), "uuid_kill a NORMAL_CLEARING");
        assert_eq!(
            line("a", json(r#"{"action":"hangup","cause":"USER_BUSY"}"#)),
            "uuid_kill a USER_BUSY"
        );
        assert_eq!(
            line("a", json(r#"{"action":"play","file":"a b.wav"}"#)),
            "execute playback a b.wav alone"
        );
        assert_eq!(
            line("b", json(r#"{"action":"play","file":"ab.wav"}"#)),
            "uuid_broadcast b ab.wav aleg"
        );
        let play = ChannelCommand::Play { file: "it's a b.wav".to_owned() };
        let inside = SwitchCommand::Execute {
            application: "playback".to_owned(),
            argument: "it's a b.wav".to_owned(),
            alone: false,
        };
        assert_eq!(translate("b", &play, &Facts(Fence::Strict)), Ok(inside));
        let transfer = json(r#"{"action":"transfer","extension":"1000"}"#);
        assert_eq!(line("a", transfer), "uuid_transfer a 1000 XML default");
        assert_eq!(line("a", json(r#"{"action":"bridge","to":"b"}"#)), "job uuid_bridge a b");
        assert_eq!(
            line("a", json(r#"{"action":"bridge","to":"user/1"}"#)),
            "execute bridge user/1"
        );
        assert_eq!(line("a", json(r#"{"action":"intercept","of":"b"}"#)), "execute intercept b");
        assert_eq!(
            line("a", json(r#"{"action":"set","name":"x","value":"y z"}"#)),
            "uuid_setvar a x y z"
        );
        assert_eq!(line("a", json(r#"{"action":"break"}"#)), "uuid_break a");
    }

    #[test]
    fn what_would_do_harm_is_refused() {
        for text in [
            r#"{"action":"execute","application":"nosuch"}"#,
            r#"{"action":"execute","application":"echo\n\nexit"}"#,
            r#"{"action":"bridge","to":"a"}"#,
            r#"{"action":"intercept","of":"a"}"#,
            r#"{"action":"intercept","of":"nosuch"}"#,
            r#"{"action":"intercept","of":"-bleg b"}"#,
            r#"{"action":"hangup","cause":"X\n\napi shutdown"}"#,
            r#"{"action":"hangup","cause":"BUSY"}"#,
            r#"{"action":"transfer","extension":"-both 1000"}"#,
            r#"{"action":"transfer","extension":"1000","context":"a b"}"#,
            r#"{"action":"set","name":"fipple_epoch","value":"9"}"#,
            r#"{"action":"set","name":"a b","value":"9"}"#,
            r#"{"action":"set","name":"a","value":"x\ny"}"#,
            r#"{"action":"set","name":"a","value":"C:\\new"}"#,
            r#"{"action":"set","name":"a","value":" x"}"#,
        ] {
            let refusal = translate("a", &json(text), &Facts(Fence::None)).unwrap_err();
            assert!(matches!(refusal, Refusal::InvalidArgument { .. }), "{text}: {refusal}");
        }
        assert!(translate("a b", &ChannelCommand::Park, &Facts(Fence::None)).is_err());
        for file in ["a b.wav", "hangup::NORMAL_CLEARING", "it's.wav", "a\\sb.wav"] {
            assert!(
                translate("b", &ChannelCommand::Play { file: file.into() }, &Facts(Fence::None))
                    .is_err(),
                "{file}"
            );
        }
    }

    #[test]
    fn what_is_done_to_a_channel_that_talks() {
        for (command, expected) in [
            (r#"{"action":"hold"}"#, "uuid_displace b start local_stream://moh"),
            (r#"{"action":"unhold"}"#, "uuid_displace b stop local_stream://moh"),
            (r#"{"action":"mute"}"#, "uuid_audio b start read mute 1"),
            (r#"{"action":"unmute"}"#, "uuid_audio b stop"),
            (r#"{"action":"dtmf","digits":"12*#AwD"}"#, "uuid_send_dtmf b 12*#AwD"),
            (r#"{"action":"record","file":"/r/a.wav"}"#, "uuid_record b start /r/a.wav"),
            (
                r#"{"action":"record","file":"/r/a.wav","limit_seconds":60}"#,
                "uuid_record b start /r/a.wav 60",
            ),
            (r#"{"action":"stop_recording","file":"/r/a.wav"}"#, "uuid_record b stop /r/a.wav"),
            (r#"{"action":"stop_recording"}"#, "uuid_record b stop all"),
        ] {
            assert_eq!(line("b", json(command)), expected);
        }
        let waiting = translate("a", &ChannelCommand::Hold, &Facts(Fence::Strict)).unwrap_err();
        assert!(waiting.to_string().contains("nobody else is on this call"), "{waiting}");
    }

    #[test]
    fn digits_are_collected_by_one_application() {
        let collect = json(r#"{"action":"collect_digits","prompt":"/s/pin.wav","max":4}"#);
        let SwitchCommand::Execute { application, argument, alone } =
            translate("a", &collect, &Facts(Fence::Strict)).unwrap()
        else {
            panic!("an application")
        };
        assert!(alone);
        assert_eq!(
            format!("{application} {argument}"),
            r"play_and_get_digits 1 4 1 5000 # /s/pin.wav silence_stream://250 collected_digits \d+"
        );
        assert!(translate("a", &collect, &Facts(Fence::None)).is_err());
    }

    #[test]
    fn no_argument_can_add_anything_to_a_command() {
        let hostile = [
            "",
            " ",
            "-x",
            "a b",
            "1\n\napi hupall",
            "1 &hangup()",
            "1'",
            "${uuid_kill(b)}",
            "/r/${hupall()}.wav",
            "{a=b}/r/a.wav",
            "/r/a.wav 0 {a=b}",
            "/r/\\na.wav",
            "1@9999999",
        ];
        let given = |text: &str| text.to_owned();
        for text in hostile {
            let digits = DigitsWanted {
                prompt: given(text),
                min: 1,
                max: 4,
                tries: 1,
                timeout_ms: 5_000,
                terminators: given("#"),
                invalid_prompt: None,
                pattern: None,
            };
            let mut commands = vec![
                ChannelCommand::Dtmf { digits: given(text) },
                ChannelCommand::Record { file: given(text), limit_seconds: None },
                ChannelCommand::StopRecording { file: Some(given(text)) },
                ChannelCommand::CollectDigits(DigitsWanted {
                    prompt: given("a.wav"),
                    terminators: given(text),
                    ..digits.clone()
                }),
            ];
            // A prompt is a word, and may be any stream.
            if text.contains([' ', '\n', '\'', '\\']) || text.is_empty() {
                commands.push(ChannelCommand::CollectDigits(digits));
            }
            for command in commands {
                let is_empty = matches!(&command, ChannelCommand::CollectDigits(wanted)
                    if wanted.terminators.is_empty());
                let translated = translate("a", &command, &Facts(Fence::Strict));
                assert!(translated.is_err() || is_empty, "{command:?}");
            }
        }
        let most = "1".repeat(DTMF_DIGITS_MAX);
        let dtmf = |digits| translate("a", &ChannelCommand::Dtmf { digits }, &Facts(Fence::Strict));
        assert!(dtmf(most.clone()).is_ok() && dtmf(most + "1").is_err());
    }

    #[test]
    fn a_missing_channel_is_told_from_a_refusal() {
        for reply in [
            "-ERR No such channel!\n",
            "-ERR No such channel!\n-USAGE: <uuid> <var>=<value>;<var>=<value>...\n",
            "-ERR invalid session id [x]",
            "-ERR Invalid uuid\n",
            "-ERR invalid uuid\n",
            "-ERR Cannot locate session!\n",
        ] {
            assert!(matches!(judge("x", reply), Err(Refusal::UnknownChannel { .. })), "{reply}");
        }
        for reply in ["-ERROR\n", "-USAGE: <uuid> [cause]\n", "-ERR Operation failed\n"] {
            assert!(matches!(judge("x", reply), Err(Refusal::SwitchRefused { .. })), "{reply}");
        }
        assert_eq!(judge("x", "+OK Success\n").unwrap(), "+OK Success");
    }

    #[test]
    fn calls_that_exist_but_cannot_be_connected_are_not_unknown() {
        let invalid = || judge("a", "-ERR Invalid uuid\n").unwrap_err();
        let explained = |to: &str| {
            let bridge = ChannelCommand::Bridge { to: to.to_owned() };
            explained(invalid(), "a", &bridge, &Facts(Fence::Strict))
        };
        assert!(matches!(explained("b"), Refusal::SwitchRefused { .. }));
        assert_eq!(explained("nosuch"), invalid());
    }
}
