//! What an application left behind on its channel.

use super::cursor::decoded;

/// The result of a step, as the switch's script reports it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// The digits that the caller pressed.
    pub digits: String,
    /// How an attempt to connect the call ended: `SUCCESS`, `USER_BUSY`, `NO_ANSWER` and so on.
    /// Empty if the step did not dial.
    pub disposition: String,
    /// How long a recording is, in seconds.
    pub seconds: u64,
    /// The SIP status with which the last party refused the call, if nobody answered. Unlike the
    /// disposition, it tells a carrier that refuses from a person who declines.
    pub status: Option<u16>,
    /// Whether the carrier has said that the called phone rings.
    pub has_rung: bool,
    /// The device that has forwarded the call by itself, and the number, if nobody else answered.
    pub forwarded: Option<(String, String)>,
}

impl Outcome {
    /// Reads the script's words, `d=12,c=NO_ANSWER,s=7`. Unknown ones are from a newer script, and
    /// older scripts lack `p`, `g` and `r`.
    pub fn read(text: &str) -> Self {
        let mut outcome = Self::default();
        for (name, value) in text.split(',').filter_map(|word| word.split_once('=')) {
            let value = decoded(value).unwrap_or_default();
            match name {
                "d" => outcome.digits = value,
                // A leg has had its time, and the switch calls that something else than a call.
                "c" if value == "ALLOTTED_TIMEOUT" => outcome.disposition = "NO_ANSWER".to_owned(),
                "c" => outcome.disposition = value,
                "s" => outcome.seconds = value.parse().unwrap_or_default(),
                "p" => outcome.status = value.parse().ok(),
                "g" => outcome.has_rung = true,
                "r" => {
                    let forwarded = value.split_once(':');
                    outcome.forwarded =
                        forwarded.map(|(device, number)| (device.to_owned(), number.to_owned()));
                }
                _ => {}
            }
        }
        outcome
    }

    /// Whether somebody answered the call that the step dialled.
    pub fn was_answered(&self) -> bool {
        self.disposition == "SUCCESS"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_is_read_word_by_word() {
        let outcome = Outcome::read("d=1*#,c=USER_BUSY,s=12,later=x");
        assert_eq!(
            (&*outcome.digits, &*outcome.disposition, outcome.seconds),
            ("1*#", "USER_BUSY", 12)
        );
        assert_eq!(Outcome::read(""), Outcome::default());
        assert!(Outcome::read("c=SUCCESS").was_answered());
        assert_eq!(Outcome::read("c=ALLOTTED_TIMEOUT").disposition, "NO_ANSWER");
    }

    #[test]
    fn a_phone_that_forwards_is_read_with_the_number() {
        let outcome = Outcome::read("c=REDIRECTION_TO_NEW_DESTINATION,p=302,r=a1b2-3a-2b49301");
        assert_eq!(outcome.status, Some(302));
        assert_eq!(outcome.forwarded, Some(("a1b2".to_owned(), "+49301".to_owned())));
        assert_eq!(Outcome::read("p=x,r=a1b2"), Outcome::default());
    }
}
