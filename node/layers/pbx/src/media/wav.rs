//! Recordings in the WAV format, as far as nodes must read and write them.

use std::ops::Range;

/// The part of a WAV file that describes the sound.
const FORMAT: &[u8] = b"fmt ";
const DATA: &[u8] = b"data";

/// What precedes the sound in files that the switch writes.
const HEADER_BYTES: usize = 44;

/// The codes of 16-bit samples, and of the eight bits that telephones in America use.
const PCM: u16 = 1;
const MULAW: u16 = 7;

/// Whether the switch has finished a file. It writes the length into the header at the end.
pub(super) fn is_finished(file: &[u8]) -> bool {
    let length = file.get(4..8).and_then(|length| length.try_into().ok()).map(u32::from_le_bytes);
    file.starts_with(b"RIFF") && length.is_some_and(|length| length as usize + 8 == file.len())
}

/// The header that a file of so many bytes should have; none if it has that, or is no WAV file.
pub fn finished_header(head: &[u8], bytes: u64) -> Option<Vec<u8>> {
    let (layout, bytes) = (Layout::read(head)?, u32::try_from(bytes).ok()?);
    let start = u32::try_from(layout.samples.start).ok()?;
    let [whole, data] = [bytes.checked_sub(8)?, bytes.checked_sub(start)?].map(u32::to_le_bytes);
    (layout.file_bytes != bytes as usize).then(|| [b"RIFF", &whole, layout.header, &data].concat())
}

/// Enters the lengths that a program has left open, because it wrote into a pipe.
#[cfg(feature = "server")]
pub(super) fn close_lengths(file: &mut [u8]) {
    if let Some(header) = finished_header(file, file.len() as u64) {
        file[..header.len()].copy_from_slice(&header);
    }
}

/// Where a file has its samples, according to its header.
pub(super) struct Layout<'a> {
    pub(super) file_bytes: usize,
    /// From the end of the file's length to the start of the samples' length.
    header: &'a [u8],
    samples: Range<usize>,
    /// One sample of each channel.
    frame_bytes: usize,
}

impl<'a> Layout<'a> {
    pub(super) fn read(head: &'a [u8]) -> Option<Self> {
        let number = |at: usize| Some(u32::from_le_bytes(*head.get(at..)?.first_chunk()?) as usize);
        let file_bytes = number(4).filter(|_| head.starts_with(b"RIFF"))?.checked_add(8)?;
        let (mut at, mut frame_bytes) = (12, 0);
        loop {
            let (name, length) = (head.get(at..)?.get(..4)?, number(at + 4)?);
            let end = (at + 8).checked_add(length)?;
            if name == FORMAT {
                frame_bytes = number(at + 20)? & 0xffff;
            } else if name == DATA && frame_bytes > 0 {
                let (header, samples) = (head.get(8..at + 4)?, at + 8..end.min(file_bytes));
                return Some(Self { file_bytes, header, samples, frame_bytes });
            }
            at = end.checked_add(length % 2)?;
        }
    }

    /// Divides the samples between frames. `max_bytes` must hold at least one.
    pub(super) fn parts(&self, max_bytes: usize) -> impl Iterator<Item = Range<usize>> + use<> {
        let (step, end) = (max_bytes - max_bytes % self.frame_bytes, self.samples.end);
        self.samples.clone().step_by(step).map(move |at| at..end.min(at.saturating_add(step)))
    }

    /// A file of the same format with these samples.
    pub(super) fn with_header(&self, mut samples: Vec<u8>) -> Vec<u8> {
        let lengths = [self.header.len() + 4 + samples.len(), samples.len()];
        let [whole, data] = lengths.map(|length| (length as u32).to_le_bytes());
        samples.splice(..0, [&b"RIFF"[..], &whole[..], self.header, &data[..]].concat());
        samples
    }
}

/// The same recording with half as many bytes, for the way to a switch: as on the telephone. Files
/// with anything but one channel of 16-bit samples stay as they are.
pub fn compressed(file: Vec<u8>) -> Vec<u8> {
    let Some((rate, samples)) = samples(&file) else { return file };
    let sound: Vec<u8> = samples
        .as_chunks::<2>()
        .0
        .iter()
        .map(|sample| mulaw(i16::from_le_bytes([sample[0], sample[1]])))
        .collect();
    write(MULAW, 1, rate, &sound)
}

/// A file of 16-bit samples with silence at its end.
pub fn padded(file: Vec<u8>, silence_ms: u32) -> Vec<u8> {
    let Some((rate, samples)) = samples(&file) else { return file };
    let silence = vec![0; (rate / 1_000 * silence_ms) as usize * 2];
    write(PCM, 2, rate, &[samples, &silence].concat())
}

/// A file with one channel of these samples, so many a second.
pub(super) fn pcm(rate: u32, samples: impl Iterator<Item = i16>) -> Vec<u8> {
    let sound: Vec<u8> = samples.flat_map(i16::to_le_bytes).collect();
    write(PCM, 2, rate, &sound)
}

/// A file with this audio from a call: mu-law with 8,000 samples a second.
pub fn of_telephone_sound(sound: &[u8]) -> Vec<u8> {
    pcm(8_000, sound.iter().map(|byte| linear(*byte)))
}

/// The sample for a byte of mu-law.
pub fn linear(byte: u8) -> i16 {
    const BIAS: i16 = 132;
    let byte = !byte;
    let magnitude = (((i16::from(byte & 0x0f) << 3) + BIAS) << ((byte >> 4) & 7)) - BIAS;
    if byte & 0x80 == 0 { magnitude } else { -magnitude }
}

/// A recording of silence.
pub fn silence(length_ms: u32) -> Vec<u8> {
    write(1, 2, 8_000, &vec![0; 16 * length_ms as usize])
}

fn write(code: u16, sample_bytes: u16, rate: u32, sound: &[u8]) -> Vec<u8> {
    let mut wav = b"RIFF".to_vec();
    wav.extend((4 + 8 + 18 + 8 + sound.len() as u32).to_le_bytes());
    wav.extend(b"WAVE");
    wav.extend(FORMAT);
    wav.extend(18_u32.to_le_bytes());
    wav.extend([code, 1].iter().flat_map(|number| number.to_le_bytes()));
    let bytes_a_second = rate * u32::from(sample_bytes);
    wav.extend([rate, bytes_a_second].iter().flat_map(|number| number.to_le_bytes()));
    wav.extend([sample_bytes, 8 * sample_bytes, 0].iter().flat_map(|number| number.to_le_bytes()));
    wav.extend(DATA);
    wav.extend((sound.len() as u32).to_le_bytes());
    wav.extend(sound);
    wav
}

/// How long a recording with so many bytes is, in milliseconds, from its beginning. None if it has
/// another format.
pub(super) fn length_ms(beginning: &[u8], bytes: usize) -> Option<u64> {
    let format = beginning.strip_prefix(b"RIFF")?.get(4..)?.strip_prefix(b"WAVE")?;
    let format = format.strip_prefix(FORMAT)?;
    let a_second = u32::from_le_bytes(format.get(12..16)?.try_into().ok()?);
    let sound = bytes.saturating_sub(HEADER_BYTES) as u64;
    (sound * 1_000).checked_div(u64::from(a_second))
}

/// How long a recording is, in seconds.
pub fn seconds(file: &[u8]) -> Option<usize> {
    samples(file).map(|(rate, samples)| samples.len() / 2 / (rate as usize).max(1))
}

/// A recording as mu-law with 8,000 samples a second. The switch records at the rate of the
/// caller's codec, which is a multiple of that.
pub fn telephone_sound(file: &[u8]) -> Option<Vec<u8>> {
    let (rate, samples) = samples(file).filter(|(rate, _)| *rate > 0 && rate % 8_000 == 0)?;
    let count = (rate / 8_000) as usize;
    let mean = |bytes: &[u8]| {
        let samples = bytes.as_chunks().0.iter().map(|it| i64::from(i16::from_le_bytes(*it)));
        (samples.sum::<i64>() / count as i64) as i16
    };
    Some(samples.chunks_exact(2 * count).map(mean).map(mulaw).collect())
}

/// Whether a file has one channel of 16-bit samples.
#[cfg(not(feature = "server"))]
pub(super) fn is_plain(file: &[u8]) -> bool {
    samples(file).is_some()
}

/// The rate of a file with one channel of 16-bit samples, and the samples.
fn samples(file: &[u8]) -> Option<(u32, &[u8])> {
    let mut rest = file.strip_prefix(b"RIFF")?.get(4..)?.strip_prefix(b"WAVE")?;
    let mut rate = None;
    while let Some((head, after)) = rest.split_first_chunk::<8>() {
        let (name, length) = head.split_at(4);
        let length = u32::from_le_bytes(length.try_into().ok()?) as usize;
        let part = after.get(..length)?;
        if name == FORMAT {
            let number =
                |at: usize| Some(u16::from_le_bytes(part.get(at..at + 2)?.try_into().ok()?));
            let is_plain = (number(0)?, number(2)?, number(14)?) == (PCM, 1, 16);
            let bytes = part.get(4..8)?.try_into().ok()?;
            rate = is_plain.then(|| u32::from_le_bytes(bytes));
        } else if name == DATA {
            return rate.map(|rate| (rate, part));
        }
        rest = after.get(length + length % 2..)?;
    }
    None
}

/// G.711: a sample as a sign, a power of two and four bits.
fn mulaw(sample: i16) -> u8 {
    const BIAS: i32 = 132;
    const CLIP: i32 = 32_635;
    let sign = if sample < 0 { 0x80 } else { 0 };
    let level = i32::from(sample).abs().min(CLIP) + BIAS;
    let power = (level >> 7).ilog2();
    !(sign | (power << 4) as u8 | ((level >> (power + 3)) & 0x0f) as u8)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_split_between_frames() {
        let file = pcm(8_000, 0..5);
        let layout = Layout::read(&file).unwrap();
        assert_eq!(layout.file_bytes, file.len());
        let parts = layout.parts(5).map(|range| layout.with_header(file[range].to_vec()));
        assert_eq!(parts.collect::<Vec<_>>(), [0..2, 2..4, 4..5].map(|some| pcm(8_000, some)));
        assert!(Layout::read(&file[..40]).is_none());
    }

    fn wav(samples: &[i16]) -> Vec<u8> {
        pcm(8_000, samples.iter().copied())
    }

    #[test]
    fn a_wideband_recording_keeps_its_length_for_a_program() {
        let wide = pcm(16_000, [900, 1_100, 0, 0].into_iter());
        assert_eq!(telephone_sound(&wide), telephone_sound(&wav(&[1_000, 0])));
        assert_eq!(telephone_sound(&wide), Some(vec![0xce, 0xff]));
        assert_eq!(telephone_sound(&pcm(44_100, [0].into_iter())), None);
    }

    #[test]
    fn a_recording_is_compressed_as_on_the_telephone() {
        let file = wav(&[0, 1_000, -1_000, i16::MAX, i16::MIN]);
        assert!(is_finished(&file) && !is_finished(&file[..file.len() - 1]));
        let compressed = compressed(file);
        assert!(is_finished(&compressed));
        // The codes of G.711 for these levels.
        assert_eq!(compressed[compressed.len() - 5..], [0xff, 0xce, 0x4e, 0x80, 0x00]);
    }

    #[test]
    fn other_files_stay_as_they_are() {
        let mut stereo = wav(&[1, 2]);
        stereo[22] = 2;
        for file in [stereo, b"RIFF".to_vec(), b"ID3".to_vec(), Vec::new()] {
            assert_eq!(compressed(file.clone()), file);
        }
    }
}
