//! What the relay remembers of a stream, so that the program notices no change of the node.
//!
//! It cuts the program's sound into pieces, and puts a mark of its own behind each. A piece is
//! forgotten when its mark returns, and the next node gets those that are left.

use std::collections::VecDeque;
use std::mem::discriminant;

use serde_json::{Value, json};

use crate::playout::{Overflow, WAITING_MAX_BYTES};
use crate::twilio::{HandOver, Order};
use crate::{FRAME_BYTES, FRAME_MS};

/// The most that a caller can hear twice. A node that dies has usually sent as much which never
/// reached the caller.
const PIECE_BYTES: usize = 3 * FRAME_BYTES;

/// What an order counts beside its content, in bytes: what the mark behind it counts at the node.
const ORDER_BYTES: usize = 64;

/// One stream, between the present node and the program.
#[derive(Debug)]
pub struct Replay {
    stream_sid: String,
    /// Sound and marks that the caller has not heard, with their numbers.
    unheard: VecDeque<(u64, Order)>,
    unheard_bytes: usize,
    last_number: u64,
    /// The last order that the present node has got.
    sent: u64,
    /// Orders that do not wait for sound.
    urgent: VecDeque<Order>,
    /// It follows the order with this number.
    hand_over: Option<(u64, HandOver)>,
    has_sent_hand_over: bool,
    sequence: u64,
    chunks: [u64; 2],
    /// The latest timestamp, and what is added to those of the present node.
    timestamp_ms: Option<u64>,
    offset_ms: u64,
}

fn bytes_of(order: &Order) -> usize {
    ORDER_BYTES
        + match order {
            Order::Media(sound) => sound.len(),
            Order::Mark(name) => name.len(),
            _ => 0,
        }
}

fn number(value: &Value) -> Option<u64> {
    value.as_str()?.parse().ok()
}

impl Replay {
    /// A stream whose program has got `start`.
    pub fn new(stream_sid: &str) -> Self {
        Self {
            stream_sid: stream_sid.to_owned(),
            unheard: VecDeque::new(),
            unheard_bytes: 0,
            last_number: 0,
            sent: 0,
            urgent: VecDeque::new(),
            hand_over: None,
            has_sent_hand_over: false,
            sequence: 1,
            chunks: [0; 2],
            timestamp_ms: None,
            offset_ms: 0,
        }
    }

    /// Whether the node has got everything, and the caller has heard it.
    pub fn is_idle(&self) -> bool {
        self.unheard.is_empty() && self.urgent.is_empty() && !self.owes_hand_over()
    }

    /// Another node carries the stream.
    pub fn change_node(&mut self) {
        (self.sent, self.has_sent_hand_over) = (0, false);
        self.offset_ms = self.timestamp_ms.map_or(0, |last_ms| last_ms + FRAME_MS);
    }

    /// Takes an order of the program.
    ///
    /// # Errors
    /// If too much waits.
    pub fn order(&mut self, order: Order) -> Result<(), Overflow> {
        match order {
            Order::Media(sound) => {
                let mut pieces = sound.chunks(PIECE_BYTES);
                return pieces.try_for_each(|piece| self.add(Order::Media(piece.to_vec())));
            }
            Order::Mark(_) => return self.add(order),
            Order::HandOver(wish) => {
                (self.hand_over, self.has_sent_hand_over) = (Some((self.last_number, wish)), false);
                return Ok(());
            }
            Order::Clear => {
                self.unheard.retain(|(_, order)| matches!(order, Order::Mark(_)));
                self.unheard_bytes = self.unheard.iter().map(|(_, order)| bytes_of(order)).sum();
            }
            Order::Transcript(_) => {}
        }
        // Only the last of a kind counts, which also limits them.
        self.urgent.retain(|other| discriminant(other) != discriminant(&order));
        self.urgent.push_back(order);
        Ok(())
    }

    fn add(&mut self, order: Order) -> Result<(), Overflow> {
        self.unheard_bytes += bytes_of(&order);
        self.last_number += 1;
        self.unheard.push_back((self.last_number, order));
        (self.unheard_bytes <= WAITING_MAX_BYTES).then_some(()).ok_or(Overflow)
    }

    fn owes_hand_over(&self) -> bool {
        self.hand_over.is_some() && !self.has_sent_hand_over
    }

    /// The next messages for the present node; none if it has got everything.
    pub fn for_node(&mut self) -> Vec<String> {
        let place = self.unheard.partition_point(|(number, _)| *number <= self.sent);
        let next = self.unheard.get(place);
        let due = self.hand_over.as_ref().filter(|(after, _)| {
            self.owes_hand_over() && next.is_none_or(|(number, _)| number > after)
        });
        if let Some(order) = self.urgent.pop_front() {
            return vec![order.write(&self.stream_sid)];
        } else if let Some((_, wish)) = due {
            self.has_sent_hand_over = true;
            return vec![Order::HandOver(wish.clone()).write(&self.stream_sid)];
        }
        let Some((number, order)) = next else { return Vec::new() };
        self.sent = *number;
        let mark = Order::Mark(number.to_string());
        let sound = Some(order).filter(|order| matches!(order, Order::Media(_)));
        sound.into_iter().chain([&mark]).map(|order| order.write(&self.stream_sid)).collect()
    }

    /// What the program gets for a message of the present node.
    pub fn for_program(&mut self, mut message: Value) -> Vec<String> {
        match message["event"].as_str() {
            Some("mark") => return self.reach(number(&message["mark"]["name"]).unwrap_or(0)),
            Some("media") if message["media"].is_object() => self.renumber(&mut message["media"]),
            Some("error") => self.hand_over = None,
            Some(_) => {}
            None => return Vec::new(),
        }
        vec![self.in_sequence(message)]
    }

    fn reach(&mut self, reached: u64) -> Vec<String> {
        let mut marks = Vec::new();
        while self.unheard.front().is_some_and(|(number, _)| *number <= reached) {
            let Some((_, order)) = self.unheard.pop_front() else { break };
            self.unheard_bytes -= bytes_of(&order);
            if let Order::Mark(name) = order {
                let sid = &self.stream_sid;
                let mark = json!({ "event": "mark", "streamSid": sid, "mark": { "name": name } });
                marks.push(self.in_sequence(mark));
            }
        }
        marks
    }

    fn renumber(&mut self, media: &mut Value) {
        let chunk = &mut self.chunks[usize::from(media["track"] == "outbound")];
        *chunk += 1;
        let timestamp_ms = self.offset_ms.saturating_add(number(&media["timestamp"]).unwrap_or(0));
        self.timestamp_ms = Some(timestamp_ms.min(u64::MAX / 2));
        media["chunk"] = chunk.to_string().into();
        media["timestamp"] = timestamp_ms.to_string().into();
    }

    fn in_sequence(&mut self, mut message: Value) -> String {
        self.sequence += 1;
        message["sequenceNumber"] = self.sequence.to_string().into();
        message.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(replay: &mut Replay) -> Vec<Order> {
        let all = std::iter::repeat_with(|| replay.for_node()).take_while(|some| !some.is_empty());
        all.flatten().map(|text| Order::read(&text).unwrap()).collect()
    }

    fn told(replay: &mut Replay, message: Value) -> Vec<Value> {
        replay.for_program(message).iter().map(|text| text.parse().unwrap()).collect()
    }

    fn reach(replay: &mut Replay, name: &str) -> Vec<Value> {
        told(replay, json!({ "event": "mark", "mark": { "name": name } }))
    }

    fn mark(name: &str) -> Order {
        Order::Mark(name.to_owned())
    }

    #[test]
    fn the_next_node_gets_what_the_caller_has_not_heard() {
        let mut replay = Replay::new("MZ1");
        let hand_over = Order::HandOver(HandOver { to: "sales".into(), summary: String::new() });
        let sound = Order::Media([&[1; PIECE_BYTES][..], &[2; 7]].concat());
        for order in [sound, mark("end"), hand_over.clone()] {
            replay.order(order).unwrap();
        }
        let rest = [Order::Media(vec![2; 7]), mark("2"), mark("3"), hand_over];
        let first = [Order::Media(vec![1; PIECE_BYTES]), mark("1")];
        assert_eq!(sent(&mut replay), [&first[..], &rest].concat());
        assert!(reach(&mut replay, "1").is_empty());
        replay.change_node();
        assert_eq!(sent(&mut replay), rest);
        assert!(!replay.is_idle());
        assert_eq!(reach(&mut replay, "3")[0]["mark"]["name"], "end");
        assert!(replay.is_idle() && replay.unheard_bytes == 0);
    }

    #[test]
    fn what_is_cleared_between_two_nodes_is_never_heard_but_its_marks_return() {
        let mut replay = Replay::new("MZ1");
        for order in [Order::Media(vec![1]), mark("old"), Order::Clear, Order::Media(vec![2])] {
            replay.order(order).unwrap();
        }
        replay.change_node();
        assert_eq!(sent(&mut replay), [Order::Clear, mark("2"), Order::Media(vec![2]), mark("3")]);
        assert_eq!(reach(&mut replay, "2")[0]["mark"]["name"], "old");
    }

    #[test]
    fn the_programs_numbers_go_on_with_the_next_node() {
        let mut replay = Replay::new("MZ1");
        let hear = |replay: &mut Replay, track: &str, timestamp: &str| {
            let media = json!({ "track": track, "chunk": "1", "timestamp": timestamp });
            let told = told(replay, json!({ "event": "media", "media": media })).remove(0);
            json!([told["sequenceNumber"], told["media"]["chunk"], told["media"]["timestamp"]])
        };
        assert_eq!(hear(&mut replay, "inbound", "980"), json!(["2", "1", "980"]));
        replay.change_node();
        assert_eq!(hear(&mut replay, "inbound", "0"), json!(["3", "2", "1000"]));
        assert_eq!(hear(&mut replay, "outbound", "20"), json!(["4", "1", "1020"]));
        for odd in [json!(7), json!([]), json!({ "event": "media", "media": 7 })] {
            assert!(told(&mut replay, odd).len() <= 1);
        }
    }

    #[test]
    fn a_refused_hand_over_is_not_repeated_and_sound_has_a_limit() {
        let mut replay = Replay::new("MZ1");
        replay.order(Order::HandOver(HandOver::default())).unwrap();
        assert_eq!(sent(&mut replay).len(), 1);
        assert_eq!(told(&mut replay, json!({ "event": "error" })).len(), 1);
        replay.change_node();
        assert!(sent(&mut replay).is_empty());
        assert_eq!(replay.order(Order::Media(vec![0; WAITING_MAX_BYTES])), Err(Overflow));
    }
}
