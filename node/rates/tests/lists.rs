//! Price lists in the forms that carriers send. The files in `tests/fixtures/price-lists` and their
//! expected prices are model-labelled; their layouts follow carriers' guidelines.

#![expect(clippy::disallowed_methods, reason = "it reads its own files")]
#![expect(clippy::unwrap_used, reason = "a test may panic")]

use fipple_rates::Deck;
use fipple_rates::import::{DateOrder, Options, Preview, import, read_iso_time};

const TODAY: &str = "2026-12-26";

fn options() -> Options {
    Options { now_s: read_iso_time(TODAY).unwrap(), ..Options::default() }
}

fn file(name: &str) -> Vec<u8> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures/price-lists");
    std::fs::read(format!("{folder}/{name}")).unwrap()
}

fn read(name: &str, options: &Options) -> Result<(Deck, Preview), String> {
    import(&file(name), options, &Deck::default())
}

/// The destination, the price of a minute, the fee and the steps.
fn price_on(deck: &Deck, number: &str, day: &str) -> String {
    let found = deck.find(number, read_iso_time(day).unwrap().into());
    let Some((_, price)) = found else { return "none".to_owned() };
    let (name, rate) = (&price.name, price.rate);
    let steps = format!("{}/{}", rate.minimum_seconds, rate.increment_seconds);
    format!("{name} {} +{} {steps}", rate.per_minute, rate.connection_fee).trim().to_owned()
}

fn check(name: &str, options: &Options, currency: &str, prices: &[(&str, &str)]) -> Deck {
    let (deck, preview) = read(name, options).unwrap();
    assert_eq!(preview.currency, currency);
    for (number, expected) in prices {
        assert_eq!(price_on(&deck, number, TODAY), *expected, "{name}: {number}");
    }
    deck
}

#[test]
fn a_plain_list() {
    let prices = [
        ("4930123456", "Germany 0.0123 +0.00 1/1"),
        ("4915112345", "Germany Mobile 0.085 +0.00 30/6"),
        ("8221234567", "Korea, Republic of 0.021 +0.00 60/60"),
        ("3312345678", "none"),
    ];
    check("plain.csv", &options(), "EUR", &prices);
}

#[test]
fn a_german_list_from_excel_has_cents_commas_and_a_preamble() {
    let prices = [
        ("4315551234", "Österreich 0.019 +0.00 60/1"),
        ("4367612345", "Österreich Mobil 0.145 +0.05 60/60"),
        ("9021212345", "none"),
    ];
    let deck = check("german-excel.csv", &options(), "EUR", &prices);
    assert_eq!(price_on(&deck, "9021212345", "2027-02-01"), "Türkei 0.049 +0.00 60/60");
}

#[test]
fn unicode_text_has_country_and_city_codes_apart() {
    let prices = [
        ("5255123456", "México 0.011 +0.00 60/60"),
        ("5233123456", "México Guadalajara 0.0045 +0.00 60/60"),
        ("6139123456", "Australia Melbourne 0.0132 +0.00 1/1"),
        ("3906123456", "Italy Rome 0.007 +0.00 1/1"),
        ("6137123456", "none"),
    ];
    check("unicode-text.txt", &options(), "USD", &prices);
}

#[test]
fn north_america_gets_the_highest_of_three_prices() {
    let name = "north-america.csv";
    assert!(read(name, &options()).unwrap_err().starts_with("row 2: it does not say how seconds"));
    let with_steps = Options { steps: "6/6".parse().ok(), ..options() };
    assert!(read(name, &with_steps).unwrap_err().contains("--currency"));
    let [dollars, euros] =
        ["usd", "EUR"].map(|code| Options { currency: Some(code.into()), ..with_steps.clone() });
    assert_eq!(read(name, &euros).unwrap_err(), "a list has one currency, not $ and EUR");
    let prices = [("12125550100", "0.0063 +0.00 6/6"), ("13125550100", "0.0038 +0.00 6/6")];
    check(name, &dollars, "USD", &prices);
    assert!(read(name, &dollars).unwrap().1.notes[0].contains("highest"));
}

#[test]
fn ranges_and_lists_of_prefixes_are_expanded() {
    let prices = [
        ("447912345678", "United Kingdom Mobile 0.031 +0.02 1/1"),
        ("447612345678", "United Kingdom 0.008 +0.00 1/1"),
        ("4932123456", "Germany Berlin 0.006 +0.00 60/1"),
        ("4933123456", "none"),
        ("18765550100", "Jamaica 0.19 +0.00 60/60"),
    ];
    check("ranges.psv", &options(), "GBP", &prices);
}

#[test]
fn a_workbook_has_numbers_and_dates_of_its_own() {
    let prices = [
        ("4940123456", "Germany 0.0123 +0.00 1/1"),
        ("4930123456789", "Germany Berlin 0.00005 +0.00 1/1"),
    ];
    let deck = check("workbook.xlsx", &options(), "USD", &prices);
    assert_eq!(price_on(&deck, "5511123456", "2027-02-01 05:59"), "none");
    assert_eq!(price_on(&deck, "5511123456", "2027-02-01 06:00"), "Brazil 0.12 +0.00 30/6");
}

#[test]
fn changes_apply_on_their_dates_and_leave_the_rest() {
    let (before, _) = read("plain.csv", &options()).unwrap();
    let only_changes = Options { has_only_changes: true, ..options() };
    let (deck, preview) = import(&file("changes.csv"), &only_changes, &before).unwrap();
    for (number, day, expected) in [
        ("4930123456", "2027-01-31", "Germany 0.0123 +0.00 1/1"),
        ("4930123456", "2027-02-01", "Germany 0.015 +0.00 1/1"),
        ("4915112345", "2027-01-14", "Germany Mobile 0.085 +0.00 30/6"),
        ("4915112345", "2027-01-15", "Germany 0.0123 +0.00 1/1"),
        ("4990012345", TODAY, "none"),
        ("3312345678", TODAY, "France 0.009 +0.00 1/1"),
        ("8221234567", "2028-01-01", "Korea, Republic of 0.021 +0.00 60/60"),
    ] {
        assert_eq!(price_on(&deck, number, day), expected, "{number} on {day}");
    }
    let Preview { prefixes, new, dearer, cheaper, gone, announced, .. } = preview;
    assert_eq!((prefixes, new, dearer, cheaper, gone, announced), (3, 1, 1, 0, 1, 2));
    assert_eq!(preview.increases[0].prefix, "49");
}

#[test]
fn a_whole_list_replaces_the_one_before_at_the_chosen_time() {
    let (before, _) = read("plain.csv", &options()).unwrap();
    let later = Options { from_s: read_iso_time("2027-01-01"), ..options() };
    let list = b"Prefix,Rate EUR,Billing\n49,0.01,1/1\n";
    let (deck, preview) = import(list, &later, &before).unwrap();
    assert_eq!((preview.cheaper, preview.gone), (1, 2));
    for number in ["4930123456", "4915112345", "8221234567"] {
        assert_eq!(price_on(&deck, number, "2026-12-31"), price_on(&before, number, TODAY));
    }
    assert_eq!(price_on(&deck, "4915112345", "2027-01-01"), "0.01 +0.00 1/1");
    assert_eq!(price_on(&deck, "8221234567", "2027-01-01"), "none");
    // The old list again takes the announced changes back.
    assert_eq!(import(&file("plain.csv"), &options(), &deck).unwrap().0, before);
}

#[test]
fn a_date_with_two_readings_needs_the_order() {
    let refusal = read("either-date.csv", &options()).unwrap_err();
    assert!(refusal.starts_with("row 3: \"2/1/2027\" can be read in two ways"), "{refusal}");
    for (order, expected) in [(DateOrder::DayFirst, "0.02"), (DateOrder::MonthFirst, "0.01")] {
        let options = Options { dates: Some(order), ..options() };
        let (deck, _) = read("either-date.csv", &options).unwrap();
        assert!(price_on(&deck, "4930123456", "2027-01-15").starts_with(expected));
    }
    let against_the_file = Options { dates: Some(DateOrder::DayFirst), ..options() };
    assert!(read("changes.csv", &against_the_file).unwrap_err().starts_with("row 6: "));
}

#[test]
fn of_two_columns_with_prices_one_has_to_be_chosen() {
    let name = "peak-and-off-peak.csv";
    assert!(read(name, &options()).unwrap_err().ends_with("choose one with --price"));
    let peak = Options { price_column: Some("peak rate".into()), ..options() };
    check(name, &peak, "EUR", &[("34912345678", "Spain 0.012 +0.00 60/60")]);
}

#[test]
fn damaged_and_contradictory_lists_are_refused_with_their_rows() {
    for (name, beginning) in [
        ("shortened-by-excel.csv", "row 3: a spreadsheet has shortened the prefix"),
        ("steps-as-dates.csv", "row 3: \"1-Jan\" is no minimum and increment"),
        ("twice.csv", "rows 2 and 4 have different prices for the prefix 77"),
        ("unquoted-commas.csv", "row 2: it has more cells than there are headings"),
    ] {
        let refusal = read(name, &options()).unwrap_err();
        assert!(refusal.starts_with(beginning), "{name}: {refusal}");
    }
    let cut_off = &file("workbook.xlsx")[..2_000];
    for (bytes, reason) in [(cut_off, "damaged"), (b"49,0.01\n", "no row has headings")] {
        assert!(import(bytes, &options(), &Deck::default()).unwrap_err().contains(reason));
    }
}
