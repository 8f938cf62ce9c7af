//! How dialed strings are normalized and read.

use super::*;

#[test]
fn one_number_has_one_form() {
    for (country, written, number) in [
        ("DE", "+49 30 1234567", "+49301234567"),
        ("DE", "0049 (30) 123-4567", "+49301234567"),
        ("DE", "030/1234567", "+49301234567"),
        ("DE", "+49 (0)30 1234567", "+49301234567"),
        ("US", "0044 (0) 20 7946 0321", "+442079460321"),
        ("DE", "(0)30 1234567", "+49301234567"),
        ("DE", "+39 (0)6 1234 5678", "+390612345678"),
        ("DE", "\u{202d}+49\u{202f}30 123\u{2013}4567\u{202c}", "+49301234567"),
        ("US", "011 49 30 1234567", "+49301234567"),
        ("US", "(415) 555-0100", "+14155550100"),
        ("US", "1-415-555-0100", "+14155550100"),
        ("CA", "4155550100", "+14155550100"),
        ("GB", "020 7946 0321", "+442079460321"),
        ("IT", "06 1234 5678", "+390612345678"),
        ("ES", "912 345 678", "+34912345678"),
        ("AU", "0011 49 30 1234567", "+49301234567"),
        ("RU", "8 495 123-45-67", "+74951234567"),
        ("HU", "06 1 234 5678", "+3612345678"),
        ("DK", "32 12 34 56", "+4532123456"),
    ] {
        assert_eq!(normalized(written, country), number, "{country} {written}");
    }
}

#[test]
fn extensions_and_codes_stay_as_they_are() {
    for dialled in ["101", "1002", "0", "*97", "*72004930123", "911", "alice", "no_match", ""] {
        for country in ["US", "DE", "ES", ""] {
            assert_eq!(normalized(dialled, country), dialled, "{country}");
        }
    }
    // Without a country, only the prefix for other countries tells anything.
    assert_eq!(normalized("0049301234567", ""), "+49301234567");
    assert_eq!(normalized("0301234567", ""), "0301234567");
}

#[test]
fn a_time_zone_tells_the_country() {
    assert_eq!(country_of("America/Chicago"), "US");
    assert_eq!(country_of("Europe/Berlin"), "DE");
    assert_eq!(country_of("GB"), "GB");
    assert_eq!(country_of("UTC"), "");
    assert_eq!(country_of("nonsense"), "");
}

fn reading(text: &str, home: &str) -> String {
    match read(text, home) {
        Dialed::Emergency { digits } => format!("{digits} emergency"),
        Dialed::Short { digits, cost } => format!("{digits} {cost:?}"),
        Dialed::Public { e164, class } => format!("{e164} {}", class.name()),
        Dialed::Unknown { may_be } => format!("{may_be:?}"),
    }
}

#[track_caller]
fn assert_readings(cases: &[(&str, &str, &str)]) {
    let found = cases.iter().flat_map(|(home, text, expected)| {
        [(*text).to_owned(), normalized(text, home)].map(|it| (home, reading(&it, home), expected))
    });
    let wrong: Vec<_> = found.filter(|(_, found, expected)| found != *expected).collect();
    assert!(wrong.is_empty(), "{wrong:?}");
}

#[test]
fn emergency_numbers_depend_on_the_country() {
    assert_readings(&[
        ("EG", "122", "122 emergency"),
        ("PE", "1-0-5", "105 emergency"),
        ("US", "105", "[]"),
        ("US", "9911", "911 emergency"),
        ("DE", "+112", "112 emergency"),
    ]);
    for home in plan::plans().iter().map(|plan| plan.country).chain([""]) {
        for number in emergency_numbers(home).chain(ALWAYS_EMERGENCY) {
            assert_readings(&[(home, number, &format!("{number} emergency"))]);
        }
    }
    assert_eq!(["PE", "GN", ""].map(has_emergency_numbers), [true, false, false]);
}

#[test]
fn short_codes_have_a_cost_and_extensions_have_none() {
    assert_readings(&[
        ("DE", "116117", "116117 Free"),
        ("DE", "115", "115 Standard"),
        ("DE", "11833", "11833 Unlisted"),
        ("GB", "118118", "118118 Unlisted"),
        ("GB", "111", "111 Free"),
        ("FR", "118712", "118712 Premium"),
        ("US", "988", "988 Free"),
        ("US", "711", "711 Free"),
        ("US", "311", "311 Standard"),
        ("US", "411", "411 Unlisted"),
        ("CA", "310 1234", "3101234 Standard"),
        ("US", "2001", "[]"),
        ("US", "81234", "[]"),
        ("LU", "2401", "[]"),
        ("DE", "*97", "[]"),
        ("US", "5550100", "[National]"),
        ("DE", "2345678", "[National]"),
    ]);
}

#[test]
fn public_numbers_are_classified_from_the_callers_country() {
    assert_readings(&[
        ("GB", "0800 123 4567", "+448001234567 toll_free"),
        ("US", "+448001234567", "+448001234567 international"),
        ("DE", "001 800 555 0100", "+18005550100 international"),
        ("CA", "1 800 555 0100", "+18005550100 toll_free"),
        ("US", "284 229 1234", "+12842291234 international"),
        ("US", "787 234 5678", "+17872345678 national"),
        ("RU", "8 771 000 9998", "+77710009998 international"),
        ("IE", "1520 123 456", "+3531520123456 premium"),
        ("GB", "070 1234 5678", "+447012345678 premium"),
        ("GB", "+44 0909 879 0123", "+449098790123 premium"),
        ("DE", "0900 1234567 89", "+49900123456789 premium"),
        ("AU", "1300 123 456", "+611300123456 national"),
        ("AU", "13 12 34", "+61131234 national"),
        ("AD", "712 345", "+376712345 national"),
        ("LU", "47 12 34", "+352471234 national"),
        ("CN", "131 2345 6789", "+8613123456789 mobile"),
        ("AR", "011 15 2345 6789", "+5491123456789 mobile"),
        ("BR", "0 21 11 2345 6789", "+551123456789 national"),
        ("BR", "00 21 49 30 123456", "+4930123456 international"),
    ]);
}

#[test]
fn unallocated_ranges_stay_callable_but_are_never_free() {
    assert_readings(&[
        ("US", "555 555 0100", "+15555550100 national"),
        ("US", "+15551234567", "+15551234567 national"),
        ("US", "+18225550100", "+18225550100 national"),
        ("US", "+19001234567", "+19001234567 premium"),
        ("GB", "07700 900123", "+447700900123 mobile"),
        ("GB", "01632 960123", "+441632960123 national"),
        ("US", "+3312345678901", "+3312345678901 international"),
    ]);
}

#[test]
fn a_disguised_number_is_unknown_and_suspected() {
    for (home, text, class) in [
        ("GB", "5355501234", Class::International),
        ("GB", "881612345678", Class::Satellite),
        ("GB", "449098790123", Class::Premium),
        ("GB", "141 0909 879 0123", Class::Premium),
        ("GB", "141 0053 5550 1234", Class::International),
        ("GB", "909 879 0123", Class::Premium),
        ("GB", "141 118118", Class::Premium),
        ("GB", "0053 5550 1234#", Class::International),
        ("GB", "0053 5550 1234 0000 0000", Class::International),
        ("GB", "+44 053 5550 1234", Class::International),
        ("DE", "01013 0053 55501234", Class::International),
        ("DE", "01013 0900123456", Class::Premium),
        ("DE", "+49 11833", Class::Premium),
        ("DE", "11833 0", Class::Premium),
        ("ES", "5355501234", Class::International),
        ("IT", "+39 00 376 712345", Class::International),
        ("AU", "1831 0412 345 678", Class::Mobile),
        ("US", "*67 1 900 555 0100", Class::Premium),
        ("US", "1010288 011 53 5550 1234", Class::International),
        ("US", "900 555 0100 99", Class::Premium),
        ("US", "1 900 555 0100 99", Class::Premium),
    ] {
        for text in [text, &normalized(text, home)] {
            let found = read(text, home);
            let is_suspected =
                matches!(&found, Dialed::Unknown { may_be } if may_be.contains(&class));
            assert!(is_suspected, "{home} {text}: {found:?}");
        }
    }
}

#[test]
fn national_format_has_the_trunk_prefix_only_where_it_is_dialed() {
    assert_eq!(dialled_at_home("61212345678", "AU"), "0212345678");
    assert_eq!(dialled_at_home("611800123456", "AU"), "1800123456");
    assert_eq!(dialled_at_home("13125550100", "US"), "13125550100");
}

proptest::proptest! {
    #[test]
    fn what_is_sent_reads_the_same_again(
        text in r"(\+|0|00|1)?[0-9]{2,14}|[0-9+*#()é ]{0,40}",
        plan in 0..plan::plans().len(),
    ) {
        let home = plan::plans()[plan].country;
        let found = read(&text, home);
        if let Dialed::Public { e164: sent, .. } | Dialed::Short { digits: sent, .. } = &found {
            proptest::prop_assert_eq!(&read(sent, home), &found);
        }
    }
}
