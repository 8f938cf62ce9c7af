//! Mixes audio down to mono, and changes its sample rate.
//!
//! This uses a sinc filter: rubato's FFT resampler is as much code as a fifth of the node.

use std::ops::RangeInclusive;

use rubato::audioadapter_buffers::direct::InterleavedSlice;
use rubato::{Async, FixedAsync, Resampler, SincInterpolationParameters, SincInterpolationType};

/// The samples that are resampled at a time.
const CHUNK_FRAMES: usize = 1_024;

/// What recorders write. The rate sizes the buffers, so a damaged header must not choose it freely.
const RATES: RangeInclusive<u32> = 1_000..=768_000;

/// Audio that is resampled piece by piece: all of a long file at its own rate takes 180 MB.
pub struct Resampling {
    from: u32,
    to: u32,
    longest_s: usize,
    /// None if the rate stays.
    resampler: Option<Async<f32>>,
    /// How many samples were added, and those that are not resampled yet.
    added: usize,
    pending: Vec<f32>,
    samples: Vec<i16>,
}

impl Resampling {
    /// Converts up to `longest_s` seconds between two rates, in Hz.
    ///
    /// # Errors
    /// If `from` is not a plausible rate.
    pub fn new(from: u32, to: u32, longest_s: usize) -> Result<Self, String> {
        if !RATES.contains(&from) {
            return Err(format!("its sample rate is {from} Hz. Save it at {to} Hz"));
        }
        let filter = SincInterpolationParameters::default();
        // The filter's length counts input samples, so a studio rate needs more for the same slope.
        let filter = filter
            .sinc_len(filter.sinc_len * from.div_ceil(48_000) as usize)
            .interpolation(SincInterpolationType::Linear);
        let ratio = f64::from(to) / f64::from(from);
        let new = || Async::new_sinc(ratio, 1.0, &filter, CHUNK_FRAMES, 1, FixedAsync::Input);
        let resampler = (from != to).then(new).transpose().map_err(|error| error.to_string())?;
        let (pending, samples) = Default::default();
        Ok(Self { from, to, longest_s, resampler, added: 0, pending, samples })
    }

    /// Adds interleaved samples.
    ///
    /// # Errors
    /// If the audio gets too long.
    pub fn add(&mut self, samples: &[f32], channels: usize) -> Result<(), String> {
        let frames = samples.chunks_exact(channels.max(1));
        self.added += frames.len();
        if self.is_too_long() {
            return Err(format!("it is longer than {} seconds", self.longest_s));
        }
        self.pending.extend(frames.map(|frame| frame.iter().sum::<f32>() / frame.len() as f32));
        self.resample()
    }

    /// Whether more was added than it converts.
    pub fn is_too_long(&self) -> bool {
        self.added > self.longest_s.saturating_mul(self.from as usize)
    }

    fn resample(&mut self) -> Result<(), String> {
        // Decoders divide by this, so 16-bit samples come through unchanged. The cast saturates.
        let as_integer = |sample: f32| (sample * 32_768.0) as i16;
        let Some(resampler) = &mut self.resampler else {
            self.samples.extend(self.pending.drain(..).map(as_integer));
            return Ok(());
        };
        let mut done = 0;
        for piece in self.pending.as_chunks::<CHUNK_FRAMES>().0 {
            let piece =
                InterleavedSlice::new(piece, 1, CHUNK_FRAMES).map_err(|error| error.to_string())?;
            let resampled = resampler.process(&piece, None).map_err(|error| error.to_string())?;
            self.samples.extend(resampled.take_data().into_iter().map(as_integer));
            done += CHUNK_FRAMES;
        }
        self.pending.drain(..done);
        Ok(())
    }

    /// All that was added, at the new rate.
    ///
    /// # Errors
    /// If the resampler fails.
    pub fn finish(mut self) -> Result<Vec<i16>, String> {
        let length = (self.added as u64 * u64::from(self.to) / u64::from(self.from)) as usize;
        let delay = self.resampler.as_ref().map_or(0, Resampler::output_delay);
        // Silence pushes out what the resampler still holds.
        while self.samples.len() < delay + length {
            self.pending.extend([0.0; CHUNK_FRAMES]);
            self.resample()?;
        }
        self.samples.drain(..delay);
        self.samples.truncate(length);
        Ok(self.samples)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A quarter second of a stereo tone at half the full scale, resampled to 16 kHz.
    fn resampled(hertz: u32, rate: u32) -> Vec<i16> {
        let step = f64::from(hertz) / f64::from(rate) * std::f64::consts::TAU;
        let frames = (0..rate / 4).flat_map(|at| [(f64::from(at) * step).sin() as f32 / 2.0; 2]);
        let mut audio = Resampling::new(rate, 16_000, 1).unwrap();
        for packet in frames.collect::<Vec<_>>().chunks(700) {
            audio.add(packet, 2).unwrap();
        }
        audio.finish().unwrap()
    }

    fn peak(samples: &[i16]) -> i16 {
        samples.iter().map(|sample| sample.abs()).max().unwrap()
    }

    #[test]
    fn speech_keeps_its_length_and_level_from_first_to_last_sample() {
        for rate in [8_000, 11_025, 16_000, 22_050, 44_100, 48_000, 96_000, 192_000, 768_000] {
            let samples = resampled(3_100, rate);
            assert!(samples.len().abs_diff(4_000) <= 1, "{rate}: {}", samples.len());
            for piece in samples.chunks(20) {
                assert!((15_000..20_000).contains(&peak(piece)), "{rate}: {piece:?}");
            }
        }
    }

    #[test]
    fn treble_does_not_alias_into_the_voice_band() {
        for rate in [22_050, 44_100, 48_000, 192_000] {
            let alias = peak(&resampled(9_000, rate)[500..3_500]);
            assert!(alias < 16, "{rate}: {alias} is above -60 dB");
        }
    }

    #[test]
    fn an_absurd_rate_or_length_is_refused() {
        for rate in [0, 1, u32::MAX] {
            assert!(Resampling::new(rate, 16_000, 1).is_err());
        }
        let mut audio = Resampling::new(8_000, 16_000, 1).unwrap();
        audio.add(&[0.0; 8_000], 1).unwrap();
        assert_eq!(audio.add(&[0.0], 1).unwrap_err(), "it is longer than 1 seconds");
    }
}
