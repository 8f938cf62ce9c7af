//! What a carrier says about a caller's number after checking its STIR/SHAKEN signature.

use fipple_model::CdrVariables;

/// The values of `verstat` (3GPP TS 24.229).
const RESULTS: [&str; 3] = ["TN-Validation-Passed", "TN-Validation-Failed", "No-TN-Validation"];

const ATTESTATIONS: [&str; 3] = ["A", "B", "C"];

/// The result and the attestation. Either is empty if the carrier has not sent it.
pub(super) fn verification(variables: CdrVariables<'_>) -> (&'static str, &'static str) {
    let (result, level) = variables.verifications().find_map(read).unwrap_or_default();
    let level = variables.attestation().unwrap_or(level).trim();
    (result, ATTESTATIONS.into_iter().find(|it| it.eq_ignore_ascii_case(level)).unwrap_or_default())
}

/// Some carriers append the attestation, as in `TN-Validation-Passed-B`.
fn read(header: &str) -> Option<(&'static str, &str)> {
    // The caller chooses the display name.
    let address = header.rsplit_once('"').map_or(header, |(_, rest)| rest);
    let address = address.split_once('<').map_or(address, |(_, rest)| rest);
    let value = address.split_once(";verstat=").map_or(address, |(_, rest)| rest);
    RESULTS.into_iter().find_map(|result| {
        let (own, rest) = value.split_at_checked(result.len())?;
        let level = rest.strip_prefix('-').and_then(|rest| rest.get(..1));
        own.eq_ignore_ascii_case(result).then_some((result, level.unwrap_or_default()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_result_is_found_wherever_carriers_put_it_but_not_in_the_callers_name() {
        for (header, expected) in [
            ("<sip:+1312;verstat=TN-Validation-Passed@a;user=phone>", Some((RESULTS[0], ""))),
            ("\"A\" <sip:+1312@a;verstat=tn-validation-failed>;tag=1", Some((RESULTS[1], ""))),
            ("<tel:+1312;verstat=No-TN-Validation>", Some((RESULTS[2], ""))),
            ("TN-Validation-Passed-B", Some((RESULTS[0], "B"))),
            ("\"<x;verstat=TN-Validation-Passed\" <sip:+1312@a>", None),
            ("TN-Validation-Passed <sip:+1312@a>", None),
            ("", None),
        ] {
            assert_eq!(read(header), expected, "{header}");
        }
    }
}
