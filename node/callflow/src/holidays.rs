//! Public holidays. They are rules, not dates, so they need no update each year.
//!
//! To add a country, name it in [`REGIONS`] and at each of its holidays in [`HOLIDAYS`].

use jiff::ToSpan;
use jiff::civil::Weekday::{Friday, Monday, Saturday, Sunday, Thursday, Wednesday};
use jiff::civil::{Date, Weekday};

/// The regions whose holidays fipple knows, by ISO 3166. A part of a country has its own name.
pub const REGIONS: [(&str, &str); 38] = [
    ("AT", ""),
    ("BE", ""),
    ("CA", ""),
    ("CH", ""),
    ("CZ", ""),
    ("DE", ""),
    ("DE-BB", "Brandenburg"),
    ("DE-BE", "Berlin"),
    ("DE-BW", "Baden-Württemberg"),
    ("DE-BY", "Bayern"),
    ("DE-HB", "Bremen"),
    ("DE-HE", "Hessen"),
    ("DE-HH", "Hamburg"),
    ("DE-MV", "Mecklenburg-Vorpommern"),
    ("DE-NI", "Niedersachsen"),
    ("DE-NW", "Nordrhein-Westfalen"),
    ("DE-RP", "Rheinland-Pfalz"),
    ("DE-SH", "Schleswig-Holstein"),
    ("DE-SL", "Saarland"),
    ("DE-SN", "Sachsen"),
    ("DE-ST", "Sachsen-Anhalt"),
    ("DE-TH", "Thüringen"),
    ("DK", ""),
    ("ES", ""),
    ("FI", ""),
    ("FR", ""),
    ("GB-ENG", "England, Wales"),
    ("GB-NIR", "Northern Ireland"),
    ("GB-SCT", "Scotland"),
    ("IE", ""),
    ("IT", ""),
    ("LU", ""),
    ("NL", ""),
    ("NO", ""),
    ("PL", ""),
    ("PT", ""),
    ("SE", ""),
    ("US", ""),
];

/// When a holiday is.
#[derive(Clone, Copy)]
enum Day {
    /// A month and a day.
    On(i8, i8),
    /// So many days after Easter Sunday.
    Easter(i8),
    /// The first such weekday on or after this month and day.
    First(Weekday, i8, i8),
    /// 1 February if that is a Friday, or else the first Monday of the month.
    Brigid,
    /// 27 April, or the day before if that is a Sunday.
    King,
}

use Day::{Brigid, Easter, First, King, On};

/// The name of each holiday, its day, and its regions. A country includes its parts.
const HOLIDAYS: &[(&str, Day, &str)] = &[
    ("New Year's Day", On(1, 1), "AT BE CA CH CZ DE DK ES FI FR GB IE IT LU NL NO PL PT SE US"),
    ("Bank holiday", On(1, 2), "GB-SCT"),
    ("Epiphany", On(1, 6), "AT DE-BW DE-BY DE-ST ES FI IT PL SE"),
    ("Martin Luther King Day", First(Monday, 1, 15), "US"),
    ("St Brigid's Day", Brigid, "IE"),
    ("Presidents' Day", First(Monday, 2, 15), "US"),
    ("Women's Day", On(3, 8), "DE-BE DE-MV"),
    ("St Patrick's Day", On(3, 17), "GB-NIR IE"),
    ("Maundy Thursday", Easter(-3), "DK NO"),
    ("Good Friday", Easter(-2), "CA CH CZ DE DK ES FI GB NO PT SE"),
    ("Easter Sunday", Easter(0), "BE DE-BB DK FI IT NL NO PL PT SE"),
    ("Easter Monday", Easter(1), "AT BE CH CZ DE DK FI FR GB-ENG GB-NIR IE IT LU NL NO PL SE"),
    ("Liberation Day", On(4, 25), "IT PT"),
    ("King's Day", King, "NL"),
    ("Labour Day", On(5, 1), "AT BE CZ DE ES FI FR IT LU NO PL PT SE"),
    ("Bank holiday", First(Monday, 5, 1), "GB IE"),
    ("Constitution Day", On(5, 3), "PL"),
    ("Victory Day", On(5, 8), "CZ FR"),
    ("Europe Day", On(5, 9), "LU"),
    ("Constitution Day", On(5, 17), "NO"),
    ("Victoria Day", First(Monday, 5, 18), "CA"),
    ("Bank holiday", First(Monday, 5, 25), "GB"),
    ("Memorial Day", First(Monday, 5, 25), "US"),
    ("Ascension Day", Easter(39), "AT BE CH DE DK FI FR LU NL NO SE"),
    ("Whit Sunday", Easter(49), "BE DE-BB DK FI NL NO PL SE"),
    ("Whit Monday", Easter(50), "AT BE CH DE DK FR LU NL NO"),
    ("Corpus Christi", Easter(60), "AT DE-BW DE-BY DE-HE DE-NW DE-RP DE-SL PL PT"),
    ("Bank holiday", First(Monday, 6, 1), "IE"),
    ("Republic Day", On(6, 2), "IT"),
    ("National Day", On(6, 6), "SE"),
    ("National Day", On(6, 10), "PT"),
    ("Juneteenth", On(6, 19), "US"),
    ("Midsummer Eve", First(Friday, 6, 19), "FI SE"),
    ("Midsummer Day", First(Saturday, 6, 20), "FI SE"),
    ("National Day", On(6, 23), "LU"),
    ("Canada Day", On(7, 1), "CA"),
    ("Independence Day", On(7, 4), "US"),
    ("Cyril and Methodius Day", On(7, 5), "CZ"),
    ("Jan Hus Day", On(7, 6), "CZ"),
    ("Battle of the Boyne", On(7, 12), "GB-NIR"),
    ("National Day", On(7, 14), "FR"),
    ("National Day", On(7, 21), "BE"),
    ("National Day", On(8, 1), "CH"),
    ("Bank holiday", First(Monday, 8, 1), "GB-SCT IE"),
    ("Assumption Day", On(8, 15), "AT BE DE-SL ES FR IT LU PL PT"),
    ("Bank holiday", First(Monday, 8, 25), "GB-ENG GB-NIR"),
    ("Labour Day", First(Monday, 9, 1), "CA"),
    ("Labor Day", First(Monday, 9, 1), "US"),
    ("Children's Day", On(9, 20), "DE-TH"),
    ("Statehood Day", On(9, 28), "CZ"),
    ("Truth and Reconciliation Day", On(9, 30), "CA"),
    ("German Unity Day", On(10, 3), "DE"),
    ("St Francis's Day", On(10, 4), "IT"),
    ("Republic Day", On(10, 5), "PT"),
    ("Columbus Day", First(Monday, 10, 8), "US"),
    ("Thanksgiving", First(Monday, 10, 8), "CA"),
    ("National Day", On(10, 12), "ES"),
    ("Bank holiday", First(Monday, 10, 25), "IE"),
    ("National Day", On(10, 26), "AT"),
    ("Independence Day", On(10, 28), "CZ"),
    ("Reformation Day", On(10, 31), "DE-BB DE-HB DE-HH DE-MV DE-NI DE-SH DE-SN DE-ST DE-TH"),
    ("All Saints' Day", First(Saturday, 10, 31), "FI SE"),
    ("All Saints' Day", On(11, 1), "AT BE DE-BW DE-BY DE-NW DE-RP DE-SL ES FR IT LU PL PT"),
    ("Remembrance Day", On(11, 11), "BE CA FR"),
    ("Independence Day", On(11, 11), "PL"),
    ("Veterans Day", On(11, 11), "US"),
    ("Day of Repentance", First(Wednesday, 11, 16), "DE-SN"),
    ("Freedom Day", On(11, 17), "CZ"),
    ("Thanksgiving", First(Thursday, 11, 22), "US"),
    ("St Andrew's Day", On(11, 30), "GB-SCT"),
    ("Independence Day", On(12, 1), "PT"),
    ("Constitution Day", On(12, 6), "ES"),
    ("Independence Day", On(12, 6), "FI"),
    ("Immaculate Conception", On(12, 8), "AT ES IT PT"),
    ("Christmas Eve", On(12, 24), "CZ FI PL SE"),
    ("Christmas Day", On(12, 25), "AT BE CA CH CZ DE DK ES FI FR GB IE IT LU NL NO PL PT SE US"),
    ("Boxing Day", On(12, 26), "AT CA CH CZ DE DK FI GB IE IT LU NL NO PL SE"),
    ("New Year's Eve", On(12, 31), "SE"),
];

/// The holidays of a region in a year, in their order, with the days that replace those on a
/// weekend. A region that fipple does not know has none.
pub fn holidays(region: &str, year: i16) -> Vec<(Date, &'static str)> {
    let country = region.split('-').next().unwrap_or_default();
    let own = HOLIDAYS
        .iter()
        .filter(|(.., regions)| regions.split(' ').any(|one| one == region || one == country));
    // In the United States, 31 December can replace New Year's Day.
    let years = own.flat_map(|one| [(one, year), (one, year.saturating_add(1))]);
    let mut all: Vec<_> =
        years.filter_map(|((name, day, _), year)| Some((day.date(year)?, *name))).collect();
    all.sort_unstable();
    for (date, name) in all.clone() {
        let replacement = match (country, date.weekday()) {
            ("US", Saturday) => date.yesterday().ok(),
            ("US", Sunday) => date.tomorrow().ok(),
            ("CA" | "GB", Saturday | Sunday) => date.series(1.day()).find(|day| {
                !matches!(day.weekday(), Saturday | Sunday)
                    && all.iter().all(|(taken, _)| taken != day)
            }),
            _ => None,
        };
        all.extend(replacement.map(|date| (date, name)));
    }
    all.retain(|(date, _)| date.year() == year);
    all.sort_unstable();
    all
}

impl Day {
    fn date(self, year: i16) -> Option<Date> {
        let on = |month: i8, day: i8| Date::new(year, month, day).ok();
        match self {
            On(month, day) => on(month, day),
            Easter(days) => easter(year)?.checked_add(i64::from(days).days()).ok(),
            First(weekday, month, day) => {
                on(month, day)?.series(1.day()).find(|date| date.weekday() == weekday)
            }
            Brigid if on(2, 1)?.weekday() == Friday => on(2, 1),
            Brigid => First(Monday, 2, 1).date(year),
            King => on(4, if on(4, 27)?.weekday() == Sunday { 26 } else { 27 }),
        }
    }
}

/// Easter Sunday: the Sunday after the first full moon of spring, by the Gregorian tables.
fn easter(year: i16) -> Option<Date> {
    let (century, golden) = (i32::from(year) / 100, i32::from(year) % 19);
    let shift = 15 + (3 * century + 3) / 4 - (8 * century + 13) / 25;
    let moon = (19 * golden + shift).rem_euclid(30);
    let full_moon = moon - (moon + golden / 11) / 29;
    let full_moon = Date::new(year, 3, 21).ok()?.checked_add(full_moon.days()).ok()?;
    full_moon.nth_weekday(1, Sunday).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn days(region: &str, year: i16) -> String {
        let days = holidays(region, year).into_iter().map(|(date, _)| date.to_string());
        days.map(|date| date[5..].to_owned()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn easter_is_right_in_early_late_and_irregular_years() {
        for date in ["1954-04-18", "1981-04-19", "2008-03-23", "2027-03-28", "2038-04-25"] {
            let date: Date = date.parse().unwrap();
            assert_eq!(easter(date.year()), Some(date));
        }
    }

    #[test]
    fn a_state_has_its_own_holidays_and_those_of_its_country() {
        assert_eq!(days("DE", 2027), "01-01 03-26 03-29 05-01 05-06 05-17 10-03 12-25 12-26");
        let saxony = "01-01 03-26 03-29 05-01 05-06 05-17 10-03 10-31 11-17 12-25 12-26";
        assert_eq!(days("DE-SN", 2027), saxony);
        assert_eq!(days("XX", 2027), "");
    }

    #[test]
    fn a_holiday_on_a_weekend_is_replaced_as_the_country_does_it() {
        assert!(days("GB-ENG", 2027).ends_with("08-30 12-25 12-26 12-27 12-28"));
        assert!(days("GB-ENG", 2022).ends_with("12-25 12-26 12-27"));
        assert!(days("US", 2027).ends_with("11-25 12-24 12-25 12-31"));
    }

    #[test]
    fn every_holiday_belongs_to_known_regions() {
        let is_known = |name: &str| {
            REGIONS.iter().any(|(code, _)| *code == name || code.split('-').next() == Some(name))
        };
        for (name, _, regions) in HOLIDAYS {
            assert!(regions.split(' ').all(is_known), "{name}");
        }
        assert!(REGIONS.iter().all(|(code, _)| holidays(code, 2027).len() >= 8));
    }
}
