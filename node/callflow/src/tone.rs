//! How much audio a `tone_stream://` takes. FreeSWITCH generates all of it in memory before it
//! plays any, so a few characters could ask for gigabytes. Only `;loops=` repeats without copying.

/// The longest tone, in milliseconds: 10 MB at 8 kHz. Longer audio is a short tone with `;loops=`.
pub(crate) const TONE_MAX_MS: u64 = 600_000;

/// How long a digit and its pause last by default, in milliseconds.
const DEFAULT_MS: u64 = 250;
const DEFAULT_PAUSE_MS: u64 = 63;

/// Whether the switch can generate this TGML within [`TONE_MAX_MS`].
pub(crate) fn is_bounded(script: &str) -> bool {
    length_ms(script).is_some_and(|length| length <= TONE_MAX_MS)
}

/// An upper bound. None if the script is endless or malformed, or changes the rate or the channels.
fn length_ms(script: &str) -> Option<u64> {
    let end = script.to_ascii_lowercase().find(";loops=").unwrap_or(script.len());
    let mut digit_ms = DEFAULT_MS;
    let mut pause_ms = DEFAULT_PAUSE_MS;
    let mut repeats = 1;
    let mut passes = 1;
    let mut digits = 0_u64;
    let mut total_ms = 0_u64;
    for command in script[..end].split(';') {
        match command.as_bytes() {
            [b'd', b'=', value @ ..] => digit_ms = digit_ms.max(number(value)?),
            [b'w', b'=', value @ ..] => pause_ms = pause_ms.max(number(value)?),
            [b'l', b'=', value @ ..] => repeats = number(value)?.max(repeats),
            [b'L', b'=', value @ ..] => passes = number(value)?.max(passes),
            [b'r' | b'c', b'=', ..] => return None,
            [_, b'=', ..] => {}
            mut tones => loop {
                tones = match tones {
                    [] => break,
                    [_, b'(', rest @ ..] => {
                        let close = rest.iter().position(|byte| *byte == b')')?;
                        let mut values = rest[..close].split(|byte| *byte == b',');
                        // Even a tone without a length takes time to generate.
                        total_ms += (number(values.next()?)? + number(values.next()?)?).max(1);
                        &rest[close + 1..]
                    }
                    [_, rest @ ..] => {
                        digits += 1;
                        rest
                    }
                };
            },
        }
    }
    let once_ms = total_ms.checked_add(digits.checked_mul(digit_ms + pause_ms)?)?;
    once_ms.max(1).checked_mul(repeats)?.checked_mul(passes)
}

/// The switch ignores a fraction. A negative count would repeat forever.
fn number(text: &[u8]) -> Option<u64> {
    let whole = text.split(|byte| *byte == b'.').next()?;
    str::from_utf8(whole).ok()?.parse::<u32>().ok().map(u64::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ordinary_tones_are_measured() {
        for (script, length) in [
            ("%(500,0,440)", 500),
            ("%(2000,4000,440,480);loops=-1", 6_000),
            ("v=-7;%(100,0,941.0,1477.0);>=2;+=.1;%(1400,0,350,440)", 1_500),
            ("L=3;%(400,200,400);%(400,2000,400)", 9_000),
            ("d=300;w=200;123#", 2_000),
        ] {
            assert_eq!(length_ms(script), Some(length), "{script}");
        }
    }

    #[test]
    fn a_tone_that_would_fill_the_memory_is_refused() {
        for script in [
            "%(200000000,0,440)",
            "%(1,200000000,440)",
            "%(-400000000,0,440)",
            "L=100000;%(10000,0,440)",
            "L=2000000000;v=1",
            "l=-1;1",
            "l=1000;L=1000;1",
            "1;d=200000000;L=2",
            "r=2000000000;1",
            "c=100000;1",
            "%(500,0,440",
        ] {
            assert!(!is_bounded(script), "{script}");
        }
    }
}
