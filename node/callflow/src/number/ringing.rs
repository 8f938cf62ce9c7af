//! What callers hear while the other phone rings, by country.
//!
//! Source: ITU-T, "Various tones used in national networks" (supplement 2 to recommendation E.180).

use super::plan::country;

/// 425 Hz for a second, then silence for four: most of the world.
const USUAL: &str = "%(1000,4000,425)";

/// North America, and accounts whose country is unknown.
const AMERICAN: &str = "%(2000,4000,440,480)";

/// Other tones, as FreeSWITCH writes them: milliseconds of sound and of silence, then frequencies.
const TONES: [(&str, &str); 17] = [
    ("%(400,200,400,450);%(400,2000,400,450)", "AE GB GG IE IM JE MT NZ"),
    ("%(400,200,413,438);%(400,2000,413,438)", "AU CC CX NF"),
    ("%(400,200,440,480);%(400,3000,440,480)", "HK"),
    ("%(400,200,375,425);%(400,2000,375,425)", "IN"),
    ("%(400,200,425);%(400,2000,425)", "MY SG"),
    ("%(400,200,383,417);%(400,2000,383,417)", "ZA"),
    ("%(1000,2000,392,408)", "JP"),
    ("%(1000,2000,440,480)", "KR TW"),
    ("%(1000,4000,425,480)", "PH"),
    ("%(1000,4000,450)", "CN"),
    ("%(2000,4000,450)", "TR"),
    ("%(1000,3000,400)", "CL IL"),
    ("%(1000,3000,425)", "BE"),
    ("%(1500,3000,425)", "CY ES"),
    ("%(1500,3500,440)", "FR GF GP MC MQ RE"),
    ("%(1000,5000,420)", "AT"),
    ("%(1000,5000,425)", "PT SE"),
];

/// The ringing tone of a country, such as `DE`.
pub(crate) fn ringing_tone(name: &str) -> &'static str {
    let is_there = |countries: &str| countries.split(' ').any(|one| one == name);
    match TONES.iter().find(|(_, countries)| is_there(countries)) {
        Some((tone, _)) => tone,
        None if ["", "1"].contains(&country(name).code) => AMERICAN,
        None => USUAL,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn callers_hear_the_tone_of_their_country() {
        for (name, tone) in [
            ("US", AMERICAN),
            ("JM", AMERICAN),
            ("", AMERICAN),
            ("DE", USUAL),
            ("NO", USUAL),
            ("GB", "%(400,200,400,450);%(400,2000,400,450)"),
            ("JP", "%(1000,2000,392,408)"),
        ] {
            assert_eq!(ringing_tone(name), tone, "{name}");
        }
    }

    #[test]
    fn each_country_has_one_tone() {
        let mut names: Vec<_> = TONES.iter().flat_map(|(_, names)| names.split(' ')).collect();
        names.sort_unstable();
        assert!(names.windows(2).all(|pair| pair[0] != pair[1]), "{names:?}");
        assert!(names.iter().all(|name| !country(name).code.is_empty()), "{names:?}");
    }
}
