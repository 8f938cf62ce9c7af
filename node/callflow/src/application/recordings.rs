//! The files in which a leg's conversations were recorded, by its channel variables.

use fipple_model::CdrVariables;
use xxhash_rust::xxh3::xxh3_128;

use crate::modules::{RECORDING, RECORDING_ID};

/// The channel variable with what the paths begin with that are being recorded for one verb.
pub(crate) const OF_VERB: &str = "fipple_verb_recording";

/// With the number of a file that a step has stopped: its length in milliseconds.
pub(crate) const LENGTH: &str = "fipple_length_";

/// In the name of a file that an application has asked for.
pub(crate) const FOR_APPLICATION: &str = "-app-";

/// The ID of the document for a leg's recording with this number. An application's fits into a SID,
/// and `record_caller` names its file after that.
pub fn recording_id(leg: &str, number: u64, path: &str) -> String {
    let name = path.rsplit('/').next().unwrap_or_default().trim_end_matches(".wav");
    if name.starts_with(RECORDING_ID) {
        name.to_owned()
    } else if name.contains(FOR_APPLICATION) {
        format!("{RECORDING_ID}{:032x}", xxh3_128(name.as_bytes()))
    } else {
        format!("{RECORDING_ID}{leg}-{number}")
    }
}

/// One file of a recording.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct File {
    /// Its start in Unix milliseconds.
    pub(crate) number: u64,
    pub(crate) id: String,
    pub(crate) length_ms: u64,
}

/// The files whose paths begin with `prefix`, in their order. The switch knows only the length of
/// the one that has ended last, so an earlier one counts until the next begins.
pub(crate) fn files<'a>(
    leg: &str,
    variables: impl Iterator<Item = (&'a str, &'a str)> + Clone,
    prefix: &str,
) -> Vec<File> {
    let number_in = |wanted: &str| {
        let (_, value) = variables.clone().find(|(name, _)| *name == wanted)?;
        value.parse::<u64>().ok()
    };
    let numbered = |(name, path): (&'a str, &'a str)| {
        let number = name.strip_prefix(RECORDING)?.parse::<u64>().ok()?;
        (!prefix.is_empty() && path.starts_with(prefix)).then_some((number, path))
    };
    let mut all = Vec::from_iter(variables.clone().filter_map(numbered));
    all.sort_unstable();
    let file = |(index, (number, path)): (usize, &(u64, &str))| {
        let until_next = all.get(index + 1).map(|(next, _)| next - number);
        let length_ms = number_in(&format!("{LENGTH}{number}")).or(until_next);
        let length_ms = length_ms.or_else(|| number_in("record_ms")).unwrap_or_default();
        File { number: *number, id: recording_id(leg, *number, path), length_ms }
    };
    all.iter().enumerate().map(file).collect()
}

/// The same by the CDR of a leg.
pub(crate) fn files_in(leg: &str, cdr: CdrVariables<'_>, prefix: &str) -> Vec<File> {
    let variables = cdr.0.iter().filter_map(|(name, value)| Some((&**name, value.as_str()?)));
    files(leg, variables, prefix)
}

/// The length of a recording that an application has asked for. Its number is its start.
pub fn recording_ms(cdr: CdrVariables<'_>, number: u64, path: &str) -> Option<u64> {
    let (prefix, _) = path.rsplit_once(FOR_APPLICATION)?;
    let file = files_in("", cdr, prefix).into_iter().find(|file| file.number == number)?;
    Some(file.length_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_file_has_the_best_known_length() {
        let variables = [
            ("fipple_recording_1000", "/r/c-a-1000.wav"),
            ("fipple_recording_9000", "/r/c-a-9000.wav"),
            ("fipple_recording_5000", "/r/c-a-5000.wav"),
            ("fipple_recording_7000", "/r/c-b-7000.wav"),
            ("fipple_length_5000", "1500"),
            ("record_ms", "700"),
        ];
        let lengths = |prefix| {
            Vec::from_iter(
                files("c", variables.into_iter(), prefix).iter().map(|file| file.length_ms),
            )
        };
        assert_eq!(lengths("/r/c-a-"), [4_000, 1_500, 700]);
        assert_eq!(lengths(""), [0; 0]);
    }

    #[test]
    fn an_applications_id_has_the_length_of_a_sid() {
        let id = recording_id("6f0e", 3, "/r/6f0e-17-app-3.wav");
        assert_eq!(id.len(), RECORDING_ID.len() + 32);
        assert_eq!(recording_id("6f0e", 4, &format!("/r/{id}.wav")), id);
        assert_eq!(recording_id("6f0e", 3, "/r/6f0e-3.wav"), "recording-6f0e-3");
    }
}
