//! The sentences of a story.

use crate::records::Record;

/// Somebody's name and number, as far as they are known and differ.
pub(super) fn party(name: &str, number: &str) -> String {
    match (name, number) {
        ("", "") => "Somebody".to_owned(),
        ("", only) | (only, "") => only.to_owned(),
        _ if name == number => name.to_owned(),
        _ => format!("{name} ({number})"),
    }
}

/// A length of time, such as `2 min 5 s`.
pub(super) fn duration(ms: u64) -> String {
    match (ms + 500) / 1_000 {
        seconds @ 0..60 => format!("{seconds} s"),
        seconds => format!("{} min {} s", seconds / 60, seconds % 60),
    }
}

/// The call comes to a module of its callflow. None if people notice nothing of it.
pub(super) fn module(module: &str, name: Option<&String>) -> Option<String> {
    let (named, unnamed) = match module {
        "" | "answer" | "hangup" => return None,
        "menu" => ("the menu {}", "a menu"),
        "user" => ("the user {}", "a user"),
        "device" => ("the phone {}", "a phone"),
        "ring_group" => ("the ring group {}", "a ring group"),
        "page_group" => ("the paging group {}", "a paging group"),
        "voicemail" => ("the mailbox {}", "a mailbox"),
        "conference" => ("the conference {}", "a conference"),
        "directory" => ("the directory {}", "a directory"),
        "play" => ("the announcement {}", "an announcement"),
        "park" => ("the parking place {}", "a parking place"),
        "stream" => ("a program", "a program"),
        "listen" => return Some("An application starts listening".to_owned()),
        "acdc_member" => ("the queue {}", "a queue"),
        "resources" | "offnet" => ("the carrier {}", "a carrier"),
        other => return Some(format!("The callflow runs {other}")),
    };
    let place = name.map_or_else(|| unnamed.to_owned(), |name| named.replace("{}", name));
    Some(format!("The call goes to {place}"))
}

/// The first step of a call that returns to its transferor.
pub(super) const RECALL: &str = "The transfer fails, and the call returns";

/// A called party does not take the call.
pub(super) fn not_taken(cause: &str, party: &str) -> String {
    match cause {
        "USER_BUSY" => format!("{party} is busy"),
        "CALL_REJECTED" => format!("{party} declines the call"),
        // The last is that of a phone that rings out after the call was transferred to it.
        "NO_ANSWER" | "ALLOTTED_TIMEOUT" | "ATTENDED_TRANSFER" => {
            format!("{party} does not answer")
        }
        "NO_USER_RESPONSE" | "RECOVERY_ON_TIMER_EXPIRE" => format!("{party} does not respond"),
        "REDIRECTION_TO_NEW_DESTINATION" => format!("{party} forwards the call"),
        "UNALLOCATED_NUMBER" | "NO_ROUTE_DESTINATION" => format!("{party} does not exist"),
        other => format!("{party} cannot be reached ({other})"),
    }
}

/// A leg to the node that carries a stream ends.
pub(super) fn stream_ends(cause: &str) -> &'static str {
    match cause {
        "NORMAL_CLEARING" => "The stream to the application ends",
        "NETWORK_OUT_OF_ORDER" => "A node cannot reach the application",
        _ => "A node cannot relay the audio, so the switch tries another node",
    }
}

/// A step of the callflow has reached nobody.
pub(super) fn unreached(cause: &str) -> String {
    match cause {
        "USER_NOT_REGISTERED" | "SUBSCRIBER_ABSENT" => "No phone is registered there".to_owned(),
        "GATEWAY_DOWN" | "INVALID_GATEWAY" => "The carrier is down".to_owned(),
        other => format!("Nobody takes the call there ({other})"),
    }
}

/// A leg ends although nobody has hung up. None for the causes of an ordinary end.
pub(super) fn cut_off(cause: &str, party: &str) -> Option<String> {
    Some(match cause {
        "MEDIA_TIMEOUT" => format!(
            "The switch ends the call because no audio comes from {party}: the network or the \
             power has failed there"
        ),
        "RECOVERY_ON_TIMER_EXPIRE" => {
            format!("The switch ends the call because {party} has stopped answering its requests")
        }
        "SYSTEM_SHUTDOWN" => "The switch stops or crashes, and the call is lost".to_owned(),
        "MANAGER_REQUEST" => "An operator ends the call".to_owned(),
        "ALLOTTED_TIMEOUT" => "The call reaches its time limit".to_owned(),
        _ => return None,
    })
}

/// The switch's 200 OK is never acknowledged.
pub(super) fn ack_timeout(party: &str) -> String {
    format!("The switch drops the call because no ACK arrives from {party}: check the NAT settings")
}

/// The switch hangs up on the caller.
pub(super) fn ended(cause: &str) -> String {
    match cause {
        "NORMAL_CLEARING" => "The callflow or an application ends the call".to_owned(),
        "UNALLOCATED_NUMBER" | "NO_ROUTE_DESTINATION" => "The number does not exist".to_owned(),
        "USER_BUSY" => "The caller hears the busy tone".to_owned(),
        "NO_ANSWER" => "The call ends because nobody answers".to_owned(),
        "CALL_REJECTED" => "The call is rejected".to_owned(),
        "USER_NOT_REGISTERED" => "The call ends because no phone is registered".to_owned(),
        other => format!("The call ends with {other}"),
    }
}

/// How a party sounded, in words and numbers.
pub(super) fn sound(party: &str, sound: &str, leg: &Record) -> String {
    let words = match sound {
        "clear" => format!("{party} sounds clear"),
        "some_gaps" => format!("{party} has some gaps"),
        _ => format!("{party} is hard to understand"),
    };
    let (lost, mos) = (leg.lost_percent.unwrap_or_default(), leg.mos.unwrap_or_default());
    let jitter_ms = leg.jitter_ms.unwrap_or_default();
    format!("{words}: {lost:.1} % lost, jitter {jitter_ms} ms, MOS {mos:.1}")
}
