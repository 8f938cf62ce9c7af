//! Aligned columns.

/// A table of texts under headings.
pub(crate) struct Table {
    rows: Vec<Vec<String>>,
}

impl Table {
    /// A table without rows.
    pub(crate) fn new<const N: usize>(headings: [&str; N]) -> Self {
        Self { rows: vec![headings.map(str::to_owned).into()] }
    }

    /// Adds a row, with a cell for every heading.
    pub(crate) fn row<const N: usize>(&mut self, cells: [String; N]) {
        self.rows.push(cells.into());
    }

    /// The table as text. Control characters become `?`: a terminal could obey them.
    pub(crate) fn render(&self) -> String {
        let clean = |cell: &String| {
            cell.chars().map(|c| if c.is_control() { '?' } else { c }).collect::<String>()
        };
        let rows: Vec<Vec<String>> =
            self.rows.iter().map(|row| row.iter().map(clean).collect()).collect();
        let columns = rows.first().map_or(0, Vec::len);
        let width =
            |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
        let widths: Vec<usize> = (0..columns).map(width).collect();
        let line = |row: &Vec<String>| {
            let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}"));
            cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
        };
        rows.iter().map(line).collect::<Vec<_>>().join("\n")
    }
}

/// A number of things: "1 document", "2 documents".
pub(crate) fn counted(number: u64, noun: &str) -> String {
    match number {
        1 => format!("1 {noun}"),
        number => format!("{number} {noun}s"),
    }
}

/// The text of a cell; a dash if it is empty.
pub(crate) fn cell(text: &str) -> String {
    if text.is_empty() { "-" } else { text }.to_owned()
}

/// The text of a cell; a dash if there is none.
pub(crate) fn or_dash(text: Option<impl ToString>) -> String {
    text.map_or_else(|| "-".to_owned(), |text| text.to_string())
}

/// A duration in the unit that people would use.
pub(crate) fn span(ms: u64) -> String {
    let units = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "min"), (1_000, "s")];
    // At least two of a unit: "100 min" says more than "1 h".
    let unit = units.into_iter().find(|(unit_ms, _)| ms >= 2 * unit_ms);
    unit.map_or_else(|| format!("{ms} ms"), |(unit_ms, unit)| format!("{} {unit}", ms / unit_ms))
}

/// A time relative to now.
pub(crate) fn moment(at_ms: u64, now_ms: u64) -> String {
    match at_ms.checked_sub(now_ms) {
        Some(left_ms) => format!("in {}", span(left_ms)),
        None => format!("{} ago", span(now_ms - at_ms)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_aligned_and_cells_cannot_move_the_cursor() {
        let mut table = Table::new(["NAME", "STATE"]);
        table.row(["ü".into(), "alive".into()]);
        table.row(["west-1".into(), "\x1b[2J".into()]);
        assert_eq!(table.render(), "NAME    STATE\nü       alive\nwest-1  ?[2J");
    }

    #[test]
    fn times_are_relative_and_in_a_readable_unit() {
        assert_eq!(
            [0, 1_999, 90_000, 6_000_000, 601_200_000].map(span),
            ["0 ms", "1999 ms", "90 s", "100 min", "6 d"]
        );
        assert_eq!(
            (moment(5_000, 1_000), moment(1_000, 8_000)),
            ("in 4 s".into(), "7 s ago".into())
        );
    }
}
