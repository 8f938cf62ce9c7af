//! Converts the sound files that people have into the one format that nodes keep: WAV with one
//! channel of 16-bit samples.

use std::io::Cursor;

use fipple_audio::resampling::Resampling;
use fipple_base::message;
use fipple_base::message::Message;
use symphonia::core::codecs::audio::AudioDecoderOptions;
use symphonia::core::errors::Error;
use symphonia::core::formats::probe::Hint;
use symphonia::core::formats::{FormatOptions, TrackType};
use symphonia::core::io::MediaSourceStream;
use symphonia::core::meta::MetadataOptions;

use super::{SOUND_MAX_BYTES, codebooks, wav};

/// Samples a second: what the best telephones play.
const RATE: u32 = 16_000;

/// The longest sound, in seconds.
const LONGEST_S: usize = SOUND_MAX_BYTES / 2 / RATE as usize;

/// Converts a file.
///
/// # Errors
/// What is wrong with it.
pub(super) fn convert(mut file: Vec<u8>) -> Result<Vec<u8>, Message> {
    let unsupported = match foreign_format(&file) {
        Some(name) => message!("it is {0}. Save it as WAV (PCM) or MP3", Message::from(name)),
        None => "it is not a WAV, MP3, Ogg Vorbis or M4A file. Save it as one of these".into(),
    };
    let has_open_length = matches!(file.get(4..8), Some([_, _, 0xff, 0xff | 0x7f] | [0, 0, 0, 0]));
    if has_open_length {
        wav::close_lengths(&mut file);
    }
    let stream = MediaSourceStream::new(Box::new(Cursor::new(file)), Default::default());
    let (format, metadata) = (FormatOptions::default(), MetadataOptions::default());
    let mut reader = symphonia::default::get_probe()
        .probe(&Hint::new(), stream, format, metadata)
        .map_err(|_| unsupported.clone())?;
    let track = reader.default_track(TrackType::Audio).ok_or("it contains no audio")?;
    let codec = track.codec_params.as_ref().and_then(|parameters| parameters.audio());
    if codec
        .and_then(|codec| codec.extra_data.as_deref())
        .is_some_and(|headers| !codebooks::fit(headers))
    {
        return Err("it is damaged or incomplete. Save it again".into());
    }
    let decoder = symphonia::default::get_codecs()
        .make_audio_decoder(codec.ok_or("it contains no audio")?, &AudioDecoderOptions::default());
    let mut decoder = decoder.map_err(|_| unsupported)?;
    let track = track.id;
    let (mut sound, mut frames) = (None, Vec::<f32>::new());
    loop {
        let packet = match reader.next_packet() {
            Ok(Some(packet)) => packet,
            Ok(None) => break,
            // A program that writes into a pipe cannot go back to enter the length.
            Err(Error::IoError(_)) if has_open_length => break,
            Err(_) => return Err("it is damaged or incomplete. Save it again".into()),
        };
        if packet.track_id != track {
            continue;
        }
        // Players leave out a damaged packet too.
        let Ok(decoded) = decoder.decode(&packet) else { continue };
        let sound = match &mut sound {
            Some(sound) => sound,
            None => sound.insert(Resampling::new(decoded.spec().rate(), RATE, LONGEST_S)?),
        };
        decoded.copy_to_vec_interleaved(&mut frames);
        let added = sound.add(&frames, decoded.spec().channels().count());
        if sound.is_too_long() {
            return Err(message!("it is longer than {0} seconds", LONGEST_S));
        }
        added?;
    }
    let samples = sound.map(Resampling::finish).transpose()?.filter(|samples| !samples.is_empty());
    Ok(wav::pcm(RATE, samples.ok_or("it contains no audio")?.into_iter()))
}

/// The name of a format that people have, and that the node cannot decode.
fn foreign_format(file: &[u8]) -> Option<&'static str> {
    let begins =
        |place: usize, bytes: &[u8]| file.get(place..).is_some_and(|rest| rest.starts_with(bytes));
    let formats: [(usize, &[u8], &str); 8] = [
        (28, b"OpusHead", "Opus, as messengers record it"),
        (20, b"\x31\0", "WAV with GSM, as Asterisk records it"),
        (20, b"\x11\0", "WAV with ADPCM"),
        (20, b"\x02\0", "WAV with ADPCM"),
        (0, b"\x1a\x45\xdf\xa3", "WebM"),
        (0, b"#!AMR", "AMR"),
        (0, b"fLaC", "FLAC"),
        (0, b"\x30\x26\xb2\x75", "WMA"),
    ];
    let mut found = formats.into_iter().filter(|(place, ..)| *place != 20 || begins(0, b"RIFF"));
    found.find(|(place, bytes, _)| begins(*place, bytes)).map(|(.., name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A tone of 440 Hz, a second long.
    fn tone(rate: u32) -> Vec<u8> {
        let sample = |at: u32| {
            let turn = f64::from(at) * 440.0 / f64::from(rate) * std::f64::consts::TAU;
            (turn.sin() * 20_000.0) as i16
        };
        wav::pcm(rate, (0..rate).map(sample))
    }

    #[test]
    fn a_tone_stays_the_same_at_another_rate() {
        let converted = convert(tone(44_100)).unwrap();
        assert!(wav::is_finished(&converted));
        let samples = converted[converted.len() - 2 * RATE as usize..].as_chunks::<2>().0.iter();
        let samples: Vec<_> = samples.map(|two| i16::from_le_bytes([two[0], two[1]])).collect();
        let waves = samples.windows(2).filter(|two| two[0] < 0 && two[1] >= 0).count();
        assert!((438..=442).contains(&waves), "{waves}");
        let loudest = samples.iter().max().unwrap();
        assert!((18_000..22_000).contains(loudest), "{loudest}");
    }

    #[test]
    fn a_file_from_a_pipe_is_complete_although_it_names_no_length() {
        let mut piped = tone(16_000);
        piped[4..8].fill(0xff);
        piped[42..46].fill(0xff);
        let converted = convert(piped).unwrap();
        assert!(converted.len().abs_diff(tone(16_000).len()) < 100, "{}", converted.len());
    }

    #[test]
    fn a_format_that_the_node_lacks_is_named() {
        let mut gsm = tone(8_000);
        gsm[20] = 0x31;
        assert!(convert(gsm).unwrap_err().starts_with("it is WAV with GSM"));
        assert!(convert(b"#!AMR\n".repeat(99)).unwrap_err().contains("AMR. Save it as WAV"));
    }

    #[test]
    fn what_is_no_sound_is_refused_with_the_reason() {
        for file in [Vec::new(), b"hello".to_vec(), vec![0; 100_000]] {
            assert!(convert(file).unwrap_err().contains("MP3"));
        }
        assert!(convert(tone(8_000)[..60].to_vec()).is_err());
    }
}
