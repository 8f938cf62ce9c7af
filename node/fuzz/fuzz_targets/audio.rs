//! Whatever reaches the port for sound, and whatever a program sends.

#![no_main]

use fipple_audio::leg::Leg;
use fipple_audio::replay::Replay;
use fipple_audio::rtp::Packet;
use fipple_audio::sip::Message;
use fipple_audio::twilio::Order;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let address = ([192, 0, 2, 1], 5080).into();
    let (mut leg, mut replay) = (None::<Leg>, Replay::new("MZ"));
    for (datagram, now_ms) in bytes.split(|byte| *byte == 1).zip((0..).step_by(700)) {
        if let Some(message) = Message::read(datagram) {
            leg = leg.or_else(|| Leg::new(&message, (address, address), 1, now_ms));
            leg.as_mut().map(|leg| (leg.receive(&message, now_ms), leg.tick(now_ms)));
            message.refusal("403 Forbidden");
        } else if let Some((leg, packet)) = leg.as_mut().zip(Packet::read(datagram)) {
            leg.hear(&packet, address, now_ms);
        } else if let Ok(text) = str::from_utf8(datagram) {
            Order::read(text).map(|order| (replay.order(order), replay.for_node()));
            replay.for_program(text.parse().unwrap_or_default());
        }
    }
});
