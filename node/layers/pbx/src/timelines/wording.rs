//! The sentences of a story.

use fipple_base::message;
use fipple_base::message::Message;

use crate::records::Record;
use crate::records::steps::{BLOCKED, Skip};

/// Somebody's name and number, as far as they are known and differ.
pub(super) fn party(name: &str, number: &str) -> Message {
    match (name, number) {
        ("", "") => "Somebody".into(),
        ("", only) | (only, "") => Message::literal(only),
        _ if name == number => Message::literal(name),
        _ => Message::literal(&format!("{name} ({number})")),
    }
}

/// A length of time, such as `2 min 5 s`.
pub(super) fn duration(ms: u64) -> Message {
    match (ms + 500) / 1_000 {
        seconds @ 0..60 => Message::literal(&format!("{seconds} s")),
        seconds => message!("{0} min {1} s", seconds / 60, seconds % 60),
    }
}

/// The call comes to a module of its callflow. None if people notice nothing of it.
pub(super) fn module(module: &str, name: Option<&String>) -> Option<Message> {
    let (named, unnamed) = match module {
        "" | "answer" | "hangup" => return None,
        "menu" => (name.map(|it| message!("the menu {0}", it)), "a menu"),
        "user" => (name.map(|it| message!("the user {0}", it)), "a user"),
        "device" => (name.map(|it| message!("the phone {0}", it)), "a phone"),
        "ring_group" => (name.map(|it| message!("the ring group {0}", it)), "a ring group"),
        "page_group" => (name.map(|it| message!("the paging group {0}", it)), "a paging group"),
        "voicemail" => (name.map(|it| message!("the mailbox {0}", it)), "a mailbox"),
        "conference" => (name.map(|it| message!("the conference {0}", it)), "a conference"),
        "directory" => (name.map(|it| message!("the directory {0}", it)), "a directory"),
        "play" => (name.map(|it| message!("the announcement {0}", it)), "an announcement"),
        "park" => (name.map(|it| message!("the parking place {0}", it)), "a parking place"),
        "stream" => (None, "a program"),
        BLOCKED => return Some("The caller is blocked".into()),
        "listen" => return Some("An application starts listening".into()),
        "acdc_member" => (name.map(|it| message!("the queue {0}", it)), "a queue"),
        "resources" | "offnet" => (name.map(|it| message!("the carrier {0}", it)), "a carrier"),
        other => return Some(message!("The callflow runs {0}", other)),
    };
    let place = named.unwrap_or_else(|| unnamed.into());
    Some(message!("The call goes to {0}", place))
}

/// The call passes a step that cannot run.
pub(super) fn skipped(module: &str, document: &str, why: Skip) -> Message {
    let why = match why {
        Skip::Disabled => message!("it is turned off"),
        Skip::UnknownModule => message!("fipple has no such module"),
        Skip::MissingSetting => message!("a required setting is missing"),
        Skip::MissingDocument => message!("{0} does not exist, or is of the wrong type", document),
        Skip::NoAudio => message!("it has no audio to play"),
    };
    message!("The step {0} is skipped: {1}", module, why)
}

/// The first step of a call that returns to its transferor.
pub(super) const RECALL: &str = "The transfer fails, and the call returns";

/// A called party does not take the call.
pub(super) fn not_taken(cause: &str, party: &Message) -> Message {
    match cause {
        "USER_BUSY" => message!("{0} is busy", party),
        "CALL_REJECTED" => message!("{0} declines the call", party),
        // The last is that of a phone that rings out after the call was transferred to it.
        "NO_ANSWER" | "ALLOTTED_TIMEOUT" | "ATTENDED_TRANSFER" => {
            message!("{0} does not answer", party)
        }
        "NO_USER_RESPONSE" | "RECOVERY_ON_TIMER_EXPIRE" => message!("{0} does not respond", party),
        "REDIRECTION_TO_NEW_DESTINATION" => message!("{0} forwards the call", party),
        "UNALLOCATED_NUMBER" | "NO_ROUTE_DESTINATION" => message!("{0} does not exist", party),
        other => message!("{0} cannot be reached ({1})", party, other),
    }
}

/// A leg to the node that carries a stream ends.
pub(super) fn stream_ends(cause: &str) -> &'static str {
    match cause {
        "NORMAL_CLEARING" => "The stream to the application ends",
        "NETWORK_OUT_OF_ORDER" => {
            "A node cannot reach the application. A private address needs `fipple account allow`"
        }
        _ => "A node cannot relay the audio, so the switch tries another node",
    }
}

/// A step of the callflow has reached nobody.
pub(super) fn unreached(cause: &str) -> Message {
    match cause {
        "USER_NOT_REGISTERED" | "SUBSCRIBER_ABSENT" => "No phone is registered there".into(),
        "GATEWAY_DOWN" | "INVALID_GATEWAY" => "The carrier is down".into(),
        other => message!("Nobody takes the call there ({0})", other),
    }
}

/// A leg ends although nobody has hung up. None for the causes of an ordinary end.
pub(super) fn cut_off(cause: &str, party: &Message) -> Option<Message> {
    Some(match cause {
        "MEDIA_TIMEOUT" => message!(
            "The switch ends the call because no audio comes from {0}: the network or the \
             power has failed there",
            party
        ),
        "RECOVERY_ON_TIMER_EXPIRE" => {
            message!(
                "The switch ends the call because {0} has stopped answering its requests",
                party
            )
        }
        "SYSTEM_SHUTDOWN" => "The switch stops or crashes, and the call is lost".into(),
        "MANAGER_REQUEST" => "An operator ends the call".into(),
        "ALLOTTED_TIMEOUT" => "The call reaches its time limit".into(),
        _ => return None,
    })
}

/// The switch's 200 OK is never acknowledged.
pub(super) fn ack_timeout(party: &Message) -> Message {
    message!(
        "The switch drops the call because no ACK arrives from {0}: check the NAT settings",
        party
    )
}

/// The switch hangs up on the caller.
pub(super) fn ended(cause: &str) -> Message {
    match cause {
        "NORMAL_CLEARING" => "The callflow or an application ends the call".into(),
        "UNALLOCATED_NUMBER" | "NO_ROUTE_DESTINATION" => "The number does not exist".into(),
        "USER_BUSY" => "The caller hears the busy tone".into(),
        "NO_ANSWER" => "The call ends because nobody answers".into(),
        "CALL_REJECTED" => "The call is rejected".into(),
        "USER_NOT_REGISTERED" | "SUBSCRIBER_ABSENT" => {
            "The call ends because no phone is registered".into()
        }
        "GATEWAY_DOWN" | "INVALID_GATEWAY" => "The call ends because the carrier is down".into(),
        other => message!("The call ends with {0}", other),
    }
}

/// How a party sounded, in words and numbers.
pub(super) fn sound(party: &Message, sound: &str, leg: &Record) -> Message {
    if let Some(cause) = leg.likely_cause() {
        return match sound {
            "one_way" => message!("{0} heard nothing. {1}", party, cause),
            "interrupted" => message!("{0} was silent for most of the call. {1}", party, cause),
            _ => message!("No audio from {0}. {1}", party, cause),
        };
    }
    let words = match sound {
        "clear" => message!("{0} sounds clear", party),
        "some_gaps" => message!("{0} has some gaps", party),
        _ => message!("{0} is hard to understand", party),
    };
    let (lost, mos) = (leg.lost_percent.unwrap_or_default(), leg.mos.unwrap_or_default());
    let jitter_ms = leg.jitter_ms.unwrap_or_default();
    message!(
        "{0}: {1} % lost, jitter {2} ms, MOS {3}",
        words,
        format!("{lost:.1}"),
        jitter_ms,
        format!("{mos:.1}")
    )
}
