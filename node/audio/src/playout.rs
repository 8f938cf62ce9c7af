//! What a program has said, until the caller has heard it.

use std::collections::VecDeque;

use crate::g711::{SILENCE, is_quiet};
use crate::{FRAME_BYTES, Frame};

/// The most sound that can wait: ten minutes. A program is never slowed down instead, because its
/// `clear` would wait behind its sound.
pub const WAITING_MAX_BYTES: usize = 600 * 8_000;

/// What a mark counts beside its name, in bytes: about the memory that it takes.
const MARK_BYTES: usize = 48;

/// After a pause, playing begins when so many frames are there, or after as many ticks. Otherwise a
/// piece that is a little late would cut a word in two.
const CUSHION_FRAMES: usize = 3;

/// For how many ticks a program is watched before its delay is shortened: two seconds.
const WINDOW_TICKS: usize = 100;

/// The program has sent more than [`WAITING_MAX_BYTES`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("more than ten minutes of sound wait to be played")]
pub struct Overflow;

/// Sound and marks, in the order in which they came.
#[derive(Debug, Default)]
pub struct Playout {
    sound: VecDeque<u8>,
    /// Each with the number of bytes that came before it.
    marks: VecDeque<(u64, String)>,
    mark_bytes: usize,
    /// How many bytes have left `sound`.
    played: u64,
    is_playing: bool,
    /// For how many ticks sound has waited after a pause.
    waited: usize,
    window: Window,
    /// How many quiet frames to leave out.
    excess: usize,
}

/// What has happened lately. A program that never pauses, such as a translator, would keep every
/// delay that has built up once.
#[derive(Debug, Default)]
struct Window {
    ticks: usize,
    pieces: usize,
    bytes: usize,
    /// The fewest bytes that were left after a tick.
    least: Option<usize>,
}

impl Window {
    /// Whether small pieces came as fast as they were played. Other programs send ahead on purpose.
    fn is_live(&self) -> bool {
        let played = WINDOW_TICKS * FRAME_BYTES;
        self.pieces >= WINDOW_TICKS / 5 && self.bytes.abs_diff(played) <= played / 10
    }
}

impl Playout {
    /// The bytes that wait, those of marks included.
    pub fn waiting_bytes(&self) -> usize {
        self.sound.len() + self.mark_bytes
    }

    /// Adds sound of any length.
    ///
    /// # Errors
    /// If too much waits.
    pub fn add_sound(&mut self, sound: &[u8]) -> Result<(), Overflow> {
        self.check(sound.len())?;
        self.sound.extend(sound);
        self.window.pieces += 1;
        self.window.bytes += sound.len();
        Ok(())
    }

    /// Adds a mark, which [`Playout::reached_mark`] returns when the sound before it was played.
    ///
    /// # Errors
    /// If too much waits.
    pub fn add_mark(&mut self, name: String) -> Result<(), Overflow> {
        self.check(MARK_BYTES + name.len())?;
        self.mark_bytes += MARK_BYTES + name.len();
        self.marks.push_back((self.played + self.sound.len() as u64, name));
        Ok(())
    }

    fn check(&self, more_bytes: usize) -> Result<(), Overflow> {
        (self.waiting_bytes() + more_bytes <= WAITING_MAX_BYTES).then_some(()).ok_or(Overflow)
    }

    /// Drops the sound. All marks are reached then.
    pub fn clear(&mut self) {
        self.played += self.sound.len() as u64;
        (self.sound, self.is_playing, self.waited) = Default::default();
    }

    /// Whether all sound was played.
    pub fn is_silent(&self) -> bool {
        self.sound.is_empty()
    }

    /// Whether [`Playout::reached_mark`] has one.
    pub fn has_reached_mark(&self) -> bool {
        self.marks.front().is_some_and(|(place, _)| *place <= self.played)
    }

    /// Takes the next mark whose sound was played.
    pub fn reached_mark(&mut self) -> Option<String> {
        let (_, name) = self.has_reached_mark().then(|| self.marks.pop_front())??;
        self.mark_bytes -= MARK_BYTES + name.len();
        Some(name)
    }

    /// What the caller hears next. Call it every 20 ms.
    pub fn next_frame(&mut self) -> Frame {
        let mut frame = SILENCE;
        if !self.is_playing && !self.sound.is_empty() {
            self.waited += 1;
            self.is_playing =
                self.sound.len() >= CUSHION_FRAMES * FRAME_BYTES || self.waited >= CUSHION_FRAMES;
        }
        if self.is_playing {
            self.shorten();
            let length = self.sound.len().min(FRAME_BYTES);
            frame.iter_mut().zip(self.sound.drain(..length)).for_each(|(to, byte)| *to = byte);
            self.played += length as u64;
            if length < FRAME_BYTES {
                // This also returns the memory of a long speech.
                self.clear();
            }
        }
        self.watch();
        frame
    }

    fn shorten(&mut self) {
        while self.excess > 0
            && self.sound.len() >= 2 * FRAME_BYTES
            && self.sound.range(..FRAME_BYTES).all(|byte| is_quiet(*byte))
        {
            self.sound.drain(..FRAME_BYTES);
            self.played += FRAME_BYTES as u64;
            self.excess -= 1;
        }
    }

    fn watch(&mut self) {
        let (window, left) = (&mut self.window, self.sound.len());
        let least = window.least.map_or(left, |least| least.min(left));
        (window.ticks, window.least) = (window.ticks + 1, Some(least));
        if window.ticks == WINDOW_TICKS {
            self.excess = if window.is_live() { least / FRAME_BYTES } else { 0 };
            self.window = Window::default();
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const LOUD: u8 = 0x10;

    fn marks(playout: &mut Playout) -> Vec<String> {
        std::iter::from_fn(|| playout.reached_mark()).collect()
    }

    #[test]
    fn a_mark_returns_when_its_sound_was_played_and_not_before() {
        let mut playout = Playout::default();
        playout.add_mark("at once".into()).unwrap();
        playout.add_sound(&[LOUD; 3 * FRAME_BYTES + 1]).unwrap();
        playout.add_mark("after".into()).unwrap();
        assert_eq!(marks(&mut playout), ["at once"]);
        for _ in 0..3 {
            assert_eq!(playout.next_frame(), [LOUD; FRAME_BYTES]);
            assert!(marks(&mut playout).is_empty());
        }
        assert_eq!(playout.next_frame()[..2], [LOUD, 0xff]);
        assert_eq!(marks(&mut playout), ["after"]);
        assert_eq!(playout.waiting_bytes(), 0);
    }

    #[test]
    fn clear_drops_the_sound_and_returns_all_marks() {
        let mut playout = Playout::default();
        for name in ["1", "2"] {
            playout.add_sound(&[LOUD; 8_000]).unwrap();
            playout.add_mark(name.into()).unwrap();
        }
        playout.next_frame();
        playout.clear();
        assert_eq!(marks(&mut playout), ["1", "2"]);
        assert_eq!(playout.next_frame(), SILENCE);
    }

    #[test]
    fn a_piece_that_is_late_does_not_cut_a_word() {
        let mut playout = Playout::default();
        // Pieces of 40 ms. The second is due at tick 2.
        let heard: Vec<_> = (0..9)
            .map(|tick| {
                if [0, 3, 4].contains(&tick) {
                    playout.add_sound(&[LOUD; 2 * FRAME_BYTES]).unwrap();
                }
                u8::from(playout.next_frame() != SILENCE)
            })
            .collect();
        assert_eq!(heard, [0, 0, 1, 1, 1, 1, 1, 1, 0]);
    }

    #[test]
    fn only_a_program_that_never_pauses_loses_silence_to_catch_up() {
        let (mut live, mut ahead) = (Playout::default(), Playout::default());
        live.add_sound(&[0xff; 8_000]).unwrap();
        ahead.add_sound(&[0xff; 80_000]).unwrap();
        let mut loud_frames = 0;
        for tick in 0..400 {
            live.add_sound(&[if tick % 10 == 0 { LOUD } else { 0xff }; FRAME_BYTES]).unwrap();
            loud_frames += usize::from(live.next_frame() != SILENCE);
            ahead.next_frame();
        }
        assert_eq!((live.waiting_bytes(), loud_frames), (0, 40));
        assert_eq!(ahead.waiting_bytes(), 80_000 - 400 * FRAME_BYTES);
    }

    #[test]
    fn neither_sound_nor_marks_wait_without_a_limit() {
        let mut playout = Playout::default();
        playout.add_sound(&vec![LOUD; WAITING_MAX_BYTES]).unwrap();
        assert_eq!(playout.add_sound(&[LOUD]), Err(Overflow));
        assert_eq!(playout.add_mark(String::new()), Err(Overflow));
    }

    proptest! {
        #[test]
        fn pieces_of_any_length_are_joined(lengths in prop::collection::vec(0..700_usize, 0..20)) {
            let (mut playout, mut said) = (Playout::default(), Vec::new());
            for (byte, length) in (0..).zip(lengths) {
                said.extend(vec![byte; length]);
                playout.add_sound(&vec![byte; length]).unwrap();
            }
            let heard: Vec<u8> = (0..100).flat_map(|_| playout.next_frame()).collect();
            let start = heard.iter().position(|byte| *byte != 0xff).unwrap_or_default();
            prop_assert_eq!(&heard[start..start + said.len()], &said[..]);
        }
    }
}
