//! Updates the extension that a build before 0.1.0 has installed.

/// The extension that hands calls to fipple, as this release writes it.
const FLOWS: &str = include_str!("../../../../deploy/freeswitch/fipple.xml");

/// Lets the dialplan choose the flow of a call, in the file that an earlier release has written and
/// the operator may have edited since. There, each call to its extension ran `welcome`.
pub(in crate::cli) fn choosable_flow(text: &str) -> String {
    const ALWAYS: [(&str, &str); 2] = [
        ("\"^^;fipple_flow=welcome;", "\"^^;fipple_left=${fipple_flow};"),
        (
            "<action application=\"set\" data=\"fipple_flow=welcome\"/>",
            "<action application=\"set\" data=\"fipple_left=${fipple_flow}\" inline=\"true\"/>",
        ),
    ];
    let changed = ALWAYS.iter().fold(text.to_owned(), |text, (old, new)| text.replace(old, new));
    let part = |start: &str, end: &str| {
        let (_, rest) = FLOWS.split_once(start)?;
        rest.split_once(end).map(|(middle, _)| middle.to_owned())
    };
    let extension = "  <extension name=\"fipple\">\n";
    let parts = part("<include>\n", extension)
        .zip(part("expression=\"^5050$\"/>\n", "    <!-- A call that has been here"));
    let Some((over, chosen)) = parts.filter(|_| changed != text) else { return text.to_owned() };
    let Some((before, after)) = changed.split_once(extension) else { return text.to_owned() };
    // The operator may have chosen another number, but the line is the first one.
    let Some((number, after)) = after.split_once('\n') else { return text.to_owned() };
    format!("{before}{over}{extension}{number}\n{chosen}{after}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edited_extension_of_an_earlier_release_lets_the_dialplan_choose_the_flow() {
        let before = "<include>\n  <extension name=\"fipple\">\n    <condition \
                      field=\"destination_number\" expression=\"^7000$\"/>\n    <action \
                      application=\"multiset\" data=\"^^;fipple_flow=welcome;fipple_done=0\" \
                      inline=\"true\"/>\n    <action application=\"park\"/>\n  \
                      </extension>\n</include>\n";
        let after = choosable_flow(before);
        let places = ["fipple_flow_is_over", "^7000$", "expression=\"^$\"", "\"^^;fipple_left="]
            .map(|part| after.find(part).unwrap());
        assert!(places.is_sorted(), "{after}");
        roxmltree::Document::parse(&after).unwrap();
        assert_eq!(choosable_flow(&after), after);
        assert_eq!(choosable_flow(FLOWS), FLOWS);
    }
}
