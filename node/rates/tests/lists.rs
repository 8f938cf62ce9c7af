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

/// A list whose lines are separated by `|`.
fn list(text: &str, options: &Options, before: &Deck) -> Result<(Deck, Preview), String> {
    import(text.replace('|', "\n").as_bytes(), options, before)
}

fn choosing(columns: &[(&str, &str)]) -> Options {
    let mut options = Options { currency: Some("EUR".into()), ..options() };
    options.choices.columns = columns.iter().map(|&(a, b)| (a.into(), b.into())).collect();
    options
}

#[test]
fn the_layouts_of_carriers_and_billing_programs_are_read_as_they_are() {
    let options = Options { steps: "60/60".parse().ok(), ..choosing(&[]) };
    for (text, expected) in [
        (
            "ISO,Country,Description,Price / min,Origination Prefixes,Destination Prefixes|\
             DE,,Mobile,0.3,,\"49151, 49160\"|DE,,From Europe,0.04,\"31, 33\",\"49151, 49160\"",
            "Mobile 0.30 +0.00 60/60",
        ),
        (
            "Origination Prefixes,Destination Prefixes,Interval 1,Interval N,Rate,Price Per Call|\
             ,49151,30,6,0.3,0.01",
            "0.30 +0.01 30/6",
        ),
        (
            "prefix,rate_cost,internal_rate_cost,rate_increment,rate_minimum,rate_name,weight,\
             ratedeck_id,direction|49,0.3,0.1,6,30,DE,10,7,outbound|49,0.01,0,6,30,DE,10,7,inbound",
            "DE 0.30 +0.00 30/6",
        ),
        ("prefix,sell rate,initblock,billingblock,status|49,0.3,30,6,1", "0.30 +0.00 30/6"),
        ("Prefix,Rate (p/min)|49,4.5", "0.045 +0.00 60/60"),
        ("Prefix,Rate c / min|49,4.5", "0.045 +0.00 60/60"),
        ("Prefix,Rate,Status|49,0.1,Current|4915,0.2,Inactive", "0.10 +0.00 60/60"),
        ("Prefix,Rate,Enabled|49,0.1,1|4915,0.2,0", "0.10 +0.00 60/60"),
        ("Prefix,Rate,End date|49,0.1,9999-12-31|4915,0.2,2026-12-25", "0.10 +0.00 60/60"),
    ] {
        let (deck, _) = list(text, &options, &Deck::default()).unwrap();
        assert_eq!(price_on(&deck, "4915112345", TODAY), expected, "{text}");
    }
    let (deck, _) = list("Code,Cost,Grace Time|49,3,25", &options, &Deck::default()).unwrap();
    assert_eq!(deck.find("49", 0).unwrap().1.rate.free_seconds, 25);
}

#[test]
fn what_could_change_a_price_is_asked_about_and_can_be_answered() {
    let steps = |options| Options { steps: "60/60".parse().ok(), ..options };
    for (text, question, answer, expected) in [
        ("Prefix,Rate,Minimum,Block|49,0.3,30,6", "\"Block\" has", ("Block", "increment"), "30/6"),
        ("Prefix,Rate,Status|49,0.3,0|4915,1,1", "status \"1\"", ("C", "inactive"), "0.30 +"),
        ("Prefix,Rate ct,Setup|49,3,5", "its unit", ("setup", "connection fee"), "0.03 +5.00"),
        ("Code,Other code,Rate|1,49,0.3", "all mean", ("B", "prefix"), "0.30 +"),
    ] {
        let refusal = list(text, &steps(choosing(&[])), &Deck::default()).unwrap_err();
        assert!(refusal.contains(question), "{refusal}");
        let (deck, _) = list(text, &steps(choosing(&[answer])), &Deck::default()).unwrap();
        assert!(price_on(&deck, "4915112345", TODAY).contains(expected), "{text}");
    }
    let by_letters = steps(choosing(&[("A", "prefix"), ("B", "price per minute")]));
    assert_eq!(list("49,0.1|43,0.2", &by_letters, &Deck::default()).unwrap().1.prefixes, 2);
    let wrong = steps(choosing(&[("Peak", "not used")]));
    let refusal = list("Prefix,Rate|49,1", &wrong, &Deck::default()).unwrap_err();
    assert_eq!(refusal, "the file has no column \"Peak\"");
}

#[test]
fn remarks_give_the_date_and_the_currency_or_stop_the_import() {
    let text = "Effective date:,1 Feb 2027|Currency: USD|Billing: 30/6|Prefix,Rate|49,0.1";
    let (deck, preview) = list(text, &options(), &Deck::default()).unwrap();
    assert_eq!((&*preview.currency, &*price_on(&deck, "4930", "2027-01-31")), ("USD", "none"));
    assert_eq!(price_on(&deck, "4930", "2027-02-01"), "0.10 +0.00 30/6");
    assert!(list(text, &choosing(&[]), &Deck::default()).unwrap_err().contains("EUR and USD"));
    let text = "Prefix,Rate EUR,Billing|49,0.1,1/1|A connection fee of 0.05 applies";
    assert!(list(text, &options(), &Deck::default()).unwrap_err().contains("--ignore-remarks"));
    assert!(list(text, &Options { ignores_remarks: true, ..options() }, &Deck::default()).is_ok());
}

#[test]
fn a_number_keeps_its_price_until_the_row_that_replaces_it_applies() {
    let heading = "Prefix,Rate EUR,Billing,Valid from,Valid until";
    let old = format!("{heading}|33,0.01,1/1|53,0.7,1/1|49,0.01,1/1|4915,0.2,1/1|44,0.5,1/1");
    let (before, _) = list(&old, &options(), &Deck::default()).unwrap();
    let new = format!(
        "{heading}|33,0.01,1/1,2026-01-01|33,0.005,1/1,2027-01-01,2027-01-31|\
         537,0.6,1/1,2027-01-05|49,0.1,1/1,2027-01-06"
    );
    let (deck, preview) = list(&new, &options(), &before).unwrap();
    for (number, day, expected) in [
        ("5372345678", "2027-01-04", "0.70"),
        ("5372345678", "2027-01-05", "0.60"),
        ("5352345678", "2027-01-05", "none"),
        ("4915112345", "2027-01-05", "0.20"),
        ("4915112345", "2027-01-06", "0.10"),
        ("4420123456", TODAY, "none"),
        ("3312345678", "2027-01-31 23:59", "0.005"),
        ("3312345678", "2027-02-01", "0.01"),
    ] {
        assert!(price_on(&deck, number, day).starts_with(expected), "{number} on {day}");
    }
    assert!(preview.notes.iter().any(|it| it.starts_with("4915 goes on 2027-01-06")));
}

#[test]
fn an_sms_list_by_country_gets_the_price_of_its_most_expensive_network() {
    let prefixes = |iso: &str| Vec::from_iter((iso == "DE").then(|| "49".to_owned()));
    let options = Options { prefixes_of_country: Some(prefixes), ..choosing(&[]) };
    let text = "ISO,Country,Description,Price / msg|DE,,A,0.09|DE,,B,0.11|DE,,C,0.1";
    let (deck, _) = list(text, &options, &Deck::default()).unwrap();
    assert_eq!(price_on(&deck, "4915112345", TODAY), "B 0.11 +0.00 60/60");
    let for_calls = text.replace("msg", "min");
    assert!(list(&for_calls, &options, &Deck::default()).unwrap_err().contains("no row has"));
}

#[test]
fn the_decks_of_kazoo_need_only_their_currency() {
    let export = "prefix,rate_cost,ratedeck_name,account_id,iso_country_code,description,\
                  rate_surcharge,rate_increment,rate_minimum,direction,pvt_rate_cost,\
                  pvt_rate_surcharge,rate_nocharge_time,weight,rate_version|\
                  49,0.3,retail,7,DE,Germany,0.05,6,30,outbound,0.4,0.09,0,10,2";
    for (text, expected) in [
        (export, "Germany 0.30 +0.05 30/6"),
        ("rate_cost,description,name,prefix|0.1,GOLD,GOLD,49|```", "GOLD 0.10 +0.00 60/60"),
        (
            "carrier,caller_id_numbers,direction,options,prefix,pvt_internal_rate_cost,rate_cost,\
             rate_increment,routes|7,[],\"[\"\"outbound\"\"]\",[],49,1,5.0e-4,6.0,^\\+?49.+$|\
             7,,\"[\"\"inbound\"\"]\",[],49,1,2,6,",
            "0.0005 +0.00 60/6",
        ),
    ] {
        let (deck, _) = list(text, &choosing(&[]), &Deck::default()).unwrap();
        assert_eq!(price_on(&deck, "4930123456", TODAY), expected, "{text}");
    }
    for column in ["pvt_rate_cost", "K"] {
        let cost = Options { price_column: Some(column.into()), ..choosing(&[]) };
        let (deck, _) = list(export, &cost, &Deck::default()).unwrap();
        assert!(price_on(&deck, "4930123456", TODAY).starts_with("Germany 0.40"), "{column}");
    }
}

#[test]
fn all_questions_come_at_once_and_one_round_of_answers_is_enough() {
    let text = "A connection fee of 0.05 applies|Prefix,Peak,Offpeak,Setup,Surcharge,Block,Date|\
                49,2,1,3,4,6,2/1/2026|43,2,1,3,4,6,2/1/2026|Total,4,2";
    let refusal = list(text, &options(), &Deck::default()).unwrap_err();
    let topics = ["--ignore-remarks", "--price", "Setup", "Block", "--steps", "--currency", "2/1"];
    assert_eq!(refusal.lines().count(), topics.len(), "{refusal}");
    assert!(refusal.lines().zip(topics).all(|(line, topic)| line.contains(topic)), "{refusal}");
    let answers = Options {
        ignores_remarks: true,
        price_column: Some("C".into()),
        steps: "1/1".parse().ok(),
        dates: Some(DateOrder::DayFirst),
        ..choosing(&[("Setup", "connection fee"), ("Block", "not used")])
    };
    let (deck, preview) = list(text, &answers, &Deck::default()).unwrap();
    assert_eq!(price_on(&deck, "4930123456", TODAY), "1.00 +3.00 1/1");
    assert!(preview.notes.contains(&"Rows with a total are left out: 1 (rows 5).".to_owned()));
}
