//! What `fipple_signal.lua` finds in recordings whose faults are known.
#![allow(clippy::unwrap_used, reason = "it is test code, which clippy sees only in #[test]")]

use std::f64::consts::TAU;

use fipple_emulator::Config;
use mlua::{Function, Lua, Table};

/// The delay, the loss and the level; none if the signal has not come back.
fn measure(rate: usize, path: impl Fn(&[f64], usize) -> f64) -> Option<[i32; 3]> {
    let lua = Lua::new();
    let script: Table =
        lua.load(&Config::default().lua_scripts["fipple_signal.lua"]).eval().unwrap();
    let stream: String = script.get::<Function>("stream").unwrap().call(()).unwrap();
    let mut sent = vec![0.0; rate];
    for tone in stream.strip_prefix("tone_stream://").unwrap().split(';') {
        let numbers = tone.trim_matches(['%', '(', ')']).split(',').map(|it| it.parse().unwrap());
        let [on_ms, off_ms, hertz]: [usize; 3] = numbers.collect::<Vec<_>>().try_into().unwrap();
        let sample = |at| 8_000.0 * (TAU * (at * hertz) as f64 / rate as f64).sin();
        sent.extend((0..on_ms * rate / 1_000).map(sample));
        sent.extend(vec![0.0; off_ms * rate / 1_000]);
    }
    let mut wav = [&[0; 24][..], &(rate as u32).to_le_bytes(), &[0; 8], b"data\0\0\0\0"].concat();
    for (at, sample) in sent.iter().enumerate() {
        wav.extend([path(&sent, at), *sample].iter().flat_map(|it| (*it as i16).to_le_bytes()));
    }
    let measure: Function = script.get("measure").unwrap();
    let found: Table = measure.call(lua.create_string(wav).unwrap()).unwrap();
    let [delay, lost, level] =
        ["delay_ms", "lost_percent", "level_db"].map(|it| found.get(it).ok());
    Some([delay?, lost?, level?])
}

/// What comes back at 8 kHz after so many milliseconds.
fn delayed(sent: &[f64], at: usize, delay_ms: usize) -> f64 {
    at.checked_sub(8 * delay_ms).map_or(0.0, |earlier| sent[earlier])
}

/// From -1 to 1, the same in each run.
fn noise(at: usize) -> f64 {
    f64::from(md5::compute(at.to_le_bytes()).0[0]) / 127.5 - 1.0
}

#[test]
fn each_delay_is_found_even_if_it_is_the_pause_between_two_bursts() {
    for delay_ms in [0, 52, 200, 800, 1_000, 1_200, 1_400] {
        let [found, lost, level] = measure(8_000, |sent, at| delayed(sent, at, delay_ms)).unwrap();
        assert!(found.abs_diff(delay_ms as i32) <= 3, "{found} for {delay_ms}");
        assert_eq!((lost, level), (0, 0), "{delay_ms}");
    }
    assert_eq!(measure(16_000, |sent, at| delayed(sent, at, 200)), Some([100, 0, 0]));
}

#[test]
fn a_quiet_echo_is_found_in_noise() {
    let path = |sent: &[f64], at| delayed(sent, at, 100) / 10.0 + 300.0 * noise(at);
    assert_eq!(measure(8_000, path), Some([100, 0, -20]));
}

#[test]
fn lost_packets_and_lost_bursts_are_counted() {
    let without = |is_lost: fn(usize) -> bool| {
        measure(8_000, |sent, at| if is_lost(at / 160) { 0.0 } else { delayed(sent, at, 100) })
    };
    assert_eq!(without(|packet| packet % 7 == 0), Some([100, 14, 0]));
    assert_eq!(without(|packet| packet < 100), Some([100, 20, 0]));
}

#[test]
fn a_packet_that_the_switch_adds_is_no_loss() {
    let path = |sent: &[f64], at| match at / 160 {
        ..115 => delayed(sent, at, 100),
        115 => 0.0,
        _ => delayed(sent, at, 120),
    };
    assert_eq!(measure(8_000, path), Some([100, 0, 0]));
}

#[test]
fn silence_noise_and_other_tones_are_no_echo() {
    let tone = |hertz: usize, at: usize| 8_000.0 * (TAU * (at * hertz) as f64 / 8e3).sin();
    assert_eq!(measure(8_000, |_, _| 0.0), None);
    assert_eq!(measure(8_000, |_, at| 8_000.0 * noise(at)), None);
    assert_eq!(measure(8_000, |_, at| tone(1_000, at)), None);
    assert_eq!(measure(8_000, |_, at| tone(600 + at / 480 % 7 * 200, at)), None);
}
