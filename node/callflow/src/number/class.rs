//! What kind of number a caller dials, so that an account can allow or block it.
//!
//! Sources: `resources/PhoneNumberMetadata.xml` and `resources/ShortNumberMetadata.xml` of
//! <https://github.com/google/libphonenumber>.

use super::countries::{code_of, country};

/// A kind of number. `call_restriction` names it as [`Class::name`] does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    /// An extension, a star code or anything else that the account itself answers.
    Internal,
    /// An emergency number. No restriction applies to it.
    Emergency,
    /// The called party pays.
    TollFree,
    /// The caller pays more than for the call itself.
    Premium,
    /// A satellite phone, or one of the networks without a country. Fraudsters like these most.
    Satellite,
    /// A number in another country.
    International,
    /// A mobile phone in the account's country, where its number shows that.
    Mobile,
    /// Any other number in the account's country.
    National,
}

/// Numbers with these codes belong to no country.
const GLOBAL: [(&str, Class); 8] = [
    ("800", Class::TollFree),
    ("808", Class::Premium),
    ("870", Class::Satellite),
    ("878", Class::Satellite),
    ("881", Class::Satellite),
    ("882", Class::Satellite),
    ("883", Class::Satellite),
    ("979", Class::Premium),
];

/// By calling code: how premium, toll-free and mobile numbers begin. The longest match counts.
const PREFIXES: [(&str, &str, &str, &str); 35] = [
    ("1", "900", "800 833 844 855 866 877 888", ""),
    ("27", "86 90 91 92", "80", "6 7 81 82 83 84"),
    ("30", "901 909", "800", "69"),
    ("31", "900 906 909", "800", "6"),
    ("32", "70 90", "800", "45 46 47 48 49"),
    ("33", "81 82 836 89", "80", "6 7"),
    ("34", "803 806 807 901 902", "800 900", "6 7"),
    ("351", "601 607 608 646 648 76", "800 802", "9"),
    ("352", "900 901 905", "800", "6"),
    ("358", "600 700", "800", "4 50"),
    ("36", "90 91", "80", "20 30 31 50 70"),
    ("39", "0878 144 163 164 166 178 199 84 89", "800 803", "3"),
    ("40", "90", "800", "7"),
    ("41", "84 90", "800", "75 76 77 78 79"),
    ("420", "900 905 906 908 909 976", "800", "60 70 72 73 77 79"),
    ("43", "810 820 821 828 90 93", "800", "65 660 661 663 664 665 666 667 668 669 67 68 69"),
    ("44", "70 76 84 87 9", "80", "71 72 73 74 75 77 78 79"),
    ("45", "90", "80", ""),
    ("46", "649 900 939 944 99", "20", "7"),
    ("47", "82", "80", "4 9"),
    ("48", "70", "800", "45 50 51 53 57 60 66 69 72 73 78 79 88"),
    ("49", "137 138 180 900", "800", "15 16 17"),
    ("52", "900", "800 888", ""),
    ("55", "500 900", "800", ""),
    ("61", "190", "180", "4"),
    ("64", "90", "508 80", "2"),
    ("65", "1900", "1800 800", "8 9"),
    ("7", "803 809", "800 804", "9"),
    ("81", "990", "120 800", "70 80 90"),
    ("82", "60", "80", "10"),
    ("852", "900", "800", "5 6 9"),
    ("86", "168", "800", "13 14 15 16 17 18 19"),
    ("90", "888 898 900", "800 811", "5"),
    ("91", "186", "1800", ""),
    ("972", "12 19", "180", "5"),
];

/// Countries that share +1 with the United States and Canada, by area code. Calls there look like
/// domestic ones, and cost more.
const ISLANDS: [(&str, &str); 17] = [
    ("AG", "268"),
    ("AI", "264"),
    ("BB", "246"),
    ("BM", "441"),
    ("BS", "242"),
    ("DM", "767"),
    ("DO", "809 829 849"),
    ("GD", "473"),
    ("JM", "658 876"),
    ("KN", "869"),
    ("KY", "345"),
    ("LC", "758"),
    ("MS", "664"),
    ("SX", "721"),
    ("TC", "649"),
    ("TT", "868"),
    ("VC", "784"),
];

/// Emergency numbers beside 112 and 911, which mobile phones know everywhere.
const EMERGENCY: [(&str, &str); 32] = [
    ("000 106", "AU"),
    ("10111 10177", "ZA"),
    ("100 101", "BE"),
    ("100 101 102", "IL"),
    ("100 101 102 108", "IN"),
    ("100 101 107", "AR"),
    ("100 166 199", "GR"),
    ("101 102 103", "BY KZ RU UA"),
    ("104 105 107", "HU"),
    ("110", "DE"),
    ("110 113", "NO"),
    ("110 113 118 119", "ID"),
    ("110 119", "JP TW"),
    ("110 119 120", "CN"),
    ("110 155", "TR"),
    ("111", "NZ"),
    ("113", "LU"),
    ("113 114 115", "VN"),
    ("113 115 118", "IT SM VA"),
    ("117 118 144", "CH LI"),
    ("119", "KR"),
    ("122 133 144", "AT"),
    ("123", "CO"),
    ("128 190 192 193", "BR"),
    ("131 132 133", "CL"),
    ("15 17 18", "FR GF GP MC MQ RE"),
    ("150 155 158", "CZ SK"),
    ("191 199 1669", "TH"),
    ("993 995 999", "SG"),
    ("997 998 999", "AE PL"),
    ("999", "GB GG HK IE IM JE KE MY QA"),
    ("992", "HK"),
];

/// The emergency numbers that somebody in a country can dial.
pub fn emergency_numbers(country: &str) -> impl Iterator<Item = &'static str> {
    let own = EMERGENCY
        .iter()
        .filter(move |(_, countries)| countries.split(' ').any(|one| one == country));
    own.flat_map(|(numbers, _)| numbers.split(' ')).chain(["112", "911"])
}

impl Class {
    /// All classes.
    pub const ALL: [Self; 8] = [
        Self::Internal,
        Self::Emergency,
        Self::TollFree,
        Self::Premium,
        Self::Satellite,
        Self::International,
        Self::Mobile,
        Self::National,
    ];

    /// The class of a number in the form of [`normalized`](super::normalized), for an account in
    /// this country.
    pub fn of(number: &str, home: &str) -> Self {
        if emergency_numbers(home).any(|one| one == number) {
            return Self::Emergency;
        }
        let home_code = country(home).code;
        let Some(digits) = number.strip_prefix('+') else {
            // Some countries have premium numbers that are dialled without a prefix.
            let class = (number.len() >= 6).then(|| prefixed(home_code, number)).flatten();
            return class.filter(|class| *class != Self::Mobile).unwrap_or(Self::Internal);
        };
        let global = GLOBAL.iter().find(|(code, _)| digits.starts_with(code));
        let code = code_of(digits).unwrap_or_default();
        let class = prefixed(code, &digits[code.len()..]);
        match (global, class) {
            (Some((_, class)), _) => *class,
            (None, Some(class @ (Self::Premium | Self::TollFree))) => class,
            _ if code != home_code || island(home, None) != island("", Some(digits)) => {
                Self::International
            }
            (None, class) => class.unwrap_or(Self::National),
        }
    }

    /// The name in `call_restriction`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Internal => "internal",
            Self::Emergency => "emergency",
            Self::TollFree => "toll_free",
            Self::Premium => "premium",
            Self::Satellite => "satellite",
            Self::International => "international",
            Self::Mobile => "mobile",
            Self::National => "national",
        }
    }

    /// The name that accounts from Kazoo have in `call_restriction`.
    pub fn name_in_kazoo(self) -> &'static str {
        match self {
            Self::TollFree => "tollfree_us",
            Self::Premium => "toll_us",
            Self::National => "did_us",
            other => other.name(),
        }
    }

    /// Whether such calls are blocked until the operator allows them.
    pub fn is_expensive(self) -> bool {
        matches!(self, Self::Premium | Self::Satellite)
    }

    /// Whether thieves earn money with such calls.
    pub(crate) fn attracts_fraud(self) -> bool {
        self.is_expensive() || self == Self::International
    }
}

/// All beginnings of numbers, after the `+`, at which the class can change.
pub(super) fn deciding_prefixes(home: &str) -> impl Iterator<Item = String> {
    let national = PREFIXES.iter().flat_map(|(code, premium, toll_free, mobile)| {
        let all = [premium, toll_free, mobile].into_iter().flat_map(|list| list.split_whitespace());
        all.map(move |prefix| format!("{code}{prefix}"))
    });
    let islands = ISLANDS.iter().flat_map(|(_, areas)| areas.split(' '));
    let codes = GLOBAL.iter().map(|(code, _)| *code).chain(["", country(home).code]);
    codes.map(str::to_owned).chain(national).chain(islands.map(|area| format!("1{area}")))
}

/// What the beginning of a number tells in the country with this code.
fn prefixed(code: &str, national: &str) -> Option<Class> {
    let (_, premium, toll_free, mobile) = PREFIXES.iter().find(|(one, ..)| *one == code)?;
    let lists = [(premium, Class::Premium), (toll_free, Class::TollFree), (mobile, Class::Mobile)];
    let matches = lists.iter().flat_map(|(list, class)| {
        let prefixes = list.split(' ').filter(|one| !one.is_empty() && national.starts_with(one));
        prefixes.map(|one| (one.len(), *class))
    });
    matches.max_by_key(|(length, _)| *length).map(|(_, class)| class)
}

/// The country among [`ISLANDS`], by its name or by a number.
fn island(name: &str, digits: Option<&str>) -> Option<&'static str> {
    let area = digits.and_then(|digits| digits.strip_prefix('1')).and_then(|rest| rest.get(..3));
    let found = ISLANDS.iter().find(|(country, areas)| {
        *country == name || area.is_some_and(|area| areas.split(' ').any(|one| one == area))
    });
    found.map(|(country, _)| *country)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_classes() {
        for (home, number, class) in [
            ("US", "101", "internal"),
            ("US", "*97", "internal"),
            ("US", "911", "emergency"),
            ("DE", "110", "emergency"),
            ("US", "110", "internal"),
            ("US", "+14155550100", "national"),
            ("US", "+18005550100", "toll_free"),
            ("US", "+19005550100", "premium"),
            ("US", "+18095550100", "international"),
            ("DO", "+18095550100", "national"),
            ("DO", "+14155550100", "international"),
            ("US", "+4915112345678", "international"),
            ("DE", "+4915112345678", "mobile"),
            ("DE", "+4930123456", "national"),
            ("DE", "+49900123456", "premium"),
            ("US", "+448712345678", "premium"),
            ("DE", "+881612345678", "satellite"),
            ("DE", "+80012345678", "toll_free"),
            ("AU", "1900123456", "premium"),
            ("", "+4930123456", "international"),
        ] {
            assert_eq!(Class::of(number, home).name(), class, "{home} {number}");
        }
    }
}
