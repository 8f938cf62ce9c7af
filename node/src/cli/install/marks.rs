//! Edits FreeSWITCH's XML files line by line. Each added or removed line is marked, so that it can
//! be undone even if the operator has edited the file since.

/// Ends each line that was added.
pub(super) const ADDED: &str = " <!-- fipple -->";

/// The markers around each line that was removed.
const REMOVED: (&str, &str) = ("<!-- fipple removed: ", " -->");

/// FreeSWITCH obeys a preprocessor directive even in a comment, so a removed one is renamed.
pub(super) const DIRECTIVE: &str = "<X-PRE-PROCESS";
const DISABLED_DIRECTIVE: &str = "<X-NO-PRE-PROCESS";

/// Undoes the changes.
pub(super) fn undo(text: &str) -> String {
    let lines = text.lines().filter(|line| !line.ends_with(ADDED)).map(|line| {
        let (before, after) = line.split_once(REMOVED.0).unwrap_or((line, ""));
        let tag = after.replacen(REMOVED.1, "", 1).replace(DISABLED_DIRECTIVE, DIRECTIVE);
        format!("{before}{tag}\n")
    });
    lines.collect()
}

/// The line, with its first tag commented out.
pub(super) fn removed(line: &str) -> String {
    let Some((start, end)) = line.find('<').zip(line.find('>')).filter(|(start, end)| start < end)
    else {
        return format!("{line}\n");
    };
    let tag = line[start..=end].replace(DIRECTIVE, DISABLED_DIRECTIVE);
    format!("{}{}{tag}{}{}\n", &line[..start], REMOVED.0, REMOVED.1, &line[end + 1..])
}

/// Comments out the lines that the filter chooses. It sees them without indentation, and does not
/// see those inside a comment: comments cannot nest.
pub(super) fn remove_lines(text: &str, mut is_removed: impl FnMut(&str) -> bool) -> String {
    let mut is_comment = false;
    let lines = text.lines().map(|line| {
        let is_chosen = !is_comment && is_removed(line.trim());
        let (opens, closes) = (line.rfind("<!--"), line.rfind("-->"));
        is_comment = opens > closes || (is_comment && closes.is_none());
        if is_chosen { removed(line) } else { format!("{line}\n") }
    });
    lines.collect()
}

pub(super) fn without_comments(text: &str) -> String {
    let mut parts = text.split("<!--");
    let first = parts.next();
    let others = parts.filter_map(|part| part.split_once("-->")).map(|(_, after)| after);
    first.into_iter().chain(others).collect()
}

/// Includes a file at the end of a profile's settings. An include that is there stays in place,
/// because the lines below it are the operator's overrides.
pub(super) fn include_once(profile: &str, file: &str) -> String {
    let line = format!("{DIRECTIVE} cmd=\"include\" data=\"{file}\"/>");
    insert_missing(profile, "</settings>", [(line.clone(), line)])
}

/// Inserts the lines that the file does not have yet. Each is paired with the prefix that
/// identifies it.
pub(super) fn insert_missing(
    text: &str,
    end: &str,
    lines: impl IntoIterator<Item = (String, String)>,
) -> String {
    let has = |start: &String| text.lines().any(|line| line.trim_start().starts_with(start));
    let missing = lines.into_iter().filter(|(start, _)| !has(start)).map(|(_, line)| line);
    insert(text, end, &missing.collect::<Vec<_>>())
}

/// Inserts lines before the last line with this tag. A file without it stays as it is.
pub(super) fn insert(text: &str, end: &str, lines: &[String]) -> String {
    let Some(place) = text.rfind(end) else { return text.to_owned() };
    let start = text[..place].rfind('\n').map_or(0, |newline| newline + 1);
    let added = lines.iter().map(|line| format!("    {line}{ADDED}\n"));
    format!("{}{}{}", &text[..start], added.collect::<String>(), &text[start..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removing_lines_keeps_the_file_well_formed_and_can_be_undone() {
        let text = "<r>\n <a/> <!-- why -->\n<!--\n <a/>\n-->\n <a/>\n</r>\n";
        let changed = remove_lines(text, |tag| tag.starts_with("<a"));
        let file = roxmltree::Document::parse(&changed).unwrap();
        assert!(file.root_element().first_element_child().is_none(), "{changed}");
        assert_eq!(undo(&changed), text);
    }
}
