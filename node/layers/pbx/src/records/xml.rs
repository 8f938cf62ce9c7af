//! Reads the files of mod_xml_cdr into the shape that mod_json_cdr writes.
//!
//! They are often not well-formed: variable names become element names, whatever is in them, and
//! FreeSWITCH stops escaping a text at `<!`, which any caller can put in a name. An XML parser
//! would let callers void their own CDRs. But each element has its own line, which
//! `fipple_records.lua` ends with a tab.

use fipple_base::percent;
use serde_json::{Map, Value, json};

use super::cdr::Parsed;
use super::record::source;

/// Deeper than anything that FreeSWITCH writes.
const DEPTH_MAX: usize = 16;

pub(super) fn parse(content: &str) -> Parsed {
    let (mut variables, mut applications) = (Map::new(), Vec::new());
    let (mut profile, mut originator, mut path) = (Map::new(), Map::new(), Vec::new());
    let mut first_transfer = None;
    // The variables come first and are safely encoded. A caller could forge a later block.
    let mut has_variables = false;
    for line in content.split('\t').filter_map(|line| line.trim().strip_prefix('<')) {
        let Some((tag, rest)) = line.split_once('>').filter(|_| !line.starts_with('?')) else {
            continue;
        };
        let name = tag.split(' ').next().unwrap_or_default();
        if let Some(closed) = name.strip_prefix('/') {
            has_variables |= path.pop_if(|open| *open == closed) == Some("variables");
        } else if rest.is_empty() && !tag.ends_with('/') && path.len() < DEPTH_MAX {
            path.push(name);
            // The last one is the oldest, from before any transfer.
            if path == ["cdr", "callflow"] {
                first_transfer = profile.remove("destination_number");
                (profile, originator) = Default::default();
            }
        } else if let Some((text, _)) = rest.rsplit_once("</") {
            let (fields, value) = match path.get(1..).unwrap_or_default() {
                ["variables"] if !has_variables => {
                    (&mut variables, percent::decoded(text).into_owned())
                }
                ["callflow", "caller_profile"] => (&mut profile, unescape(text)),
                ["callflow", "caller_profile", "originator", _] => {
                    (&mut originator, unescape(text))
                }
                ["app_log"] => {
                    applications.push(attributes(line));
                    continue;
                }
                _ => continue,
            };
            fields.entry(name).or_insert(value.into());
        }
    }
    profile.insert("originator".into(), json!({ "originator_caller_profiles": [originator] }));
    let later = first_transfer.map(|number| json!({ "destination_number": number }));
    let profiles = later.into_iter().chain([json!(profile)]);
    let cdr = json!({
        "variables": variables,
        "app_log": { "applications": applications },
        "callflow": Vec::from_iter(profiles.map(|profile| json!({ "caller_profile": profile }))),
    });
    (cdr, if content.trim_end().ends_with("</cdr>") { source::SWITCH } else { source::DAMAGED })
}

fn attributes(line: &str) -> Value {
    let value = |name| line.split_once(&format!(" {name}=\""))?.1.split('"').next().map(unescape);
    ["app_name", "app_data", "app_stamp"].into_iter().map(|name| (name, value(name))).collect()
}

fn unescape(text: &str) -> String {
    let character = |name: &str| match name {
        "amp" => Some('&'),
        "lt" => Some('<'),
        "gt" => Some('>'),
        "quot" => Some('"'),
        _ => char::from_u32(u32::from_str_radix(name.strip_prefix("#x")?, 16).ok()?),
    };
    let mut parts = text.split('&');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let entity = part.split_once(';').and_then(|(name, rest)| Some((character(name)?, rest)));
        let (first, rest) = entity.unwrap_or(('&', part));
        plain.push(first);
        plain.push_str(rest);
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::super::cdr;
    use super::*;

    fn file(caller: &str) -> String {
        let lines = format!(
            r#"<?xml version="1.0"?>
            <cdr core-uuid="1">
              <variables>
                <nolocal:fipple_call>a</nolocal:fipple_call>
                <sip_from_uri>%2B1312%40telco</sip_from_uri>
                <empty></empty>
                <billsec>42</billsec>
              </variables>
              <app_log>
                <application app_name="set" app_data="a=&quot;b&quot;" app_stamp="7"></application>
              </app_log>
              <callflow dialplan="XML">
                <caller_profile>
                  <destination_number>transferred</destination_number>
                </caller_profile>
              </callflow>
              <callflow dialplan="XML">
                <caller_profile>
                  <caller_id_name>{caller}</caller_id_name>
                  <destination_number>ben</destination_number>
                  <originator>
                    <originator_caller_profile>
                      <destination_number>102</destination_number>
                    </originator_caller_profile>
                  </originator>
                </caller_profile>
              </callflow>
            </cdr>"#
        );
        lines.replace('\n', "\t")
    }

    #[test]
    fn a_record_is_read_whatever_the_caller_is_named() {
        for (written, name) in [
            ("M&#xFC;ller &amp; Co", "Müller & Co"),
            ("<!-- </cdr> & <billsec>0</billsec>", "<!-- </cdr> & <billsec>0</billsec>"),
        ] {
            let parsed = cdr::parse(&file(written));
            let record = cdr::read("a", &parsed, "fs1", 0);
            assert_eq!((&*record.caller_id_name, &*record.from), (name, "+1312@telco"));
            assert_eq!((&*record.destination_number, &*record.callee_id_number), ("102", "ben"));
            assert_eq!((record.billing_seconds, parsed.1), (42, source::SWITCH));
            assert_eq!(
                fipple_model::SwitchCdr::of(&parsed.0).first_transfer(),
                Some("transferred")
            );
            assert_eq!(parsed.0["app_log"]["applications"][0]["app_data"], "a=\"b\"");
        }
    }

    #[test]
    fn a_file_that_is_cut_off_keeps_its_whole_values() {
        let file = file("Ada");
        for end in 1..file.len() {
            let (cdr, source) = parse(&file[..end]);
            let is_in = file[..end].contains("42</");
            assert_eq!(cdr["variables"]["billsec"].as_str(), is_in.then_some("42"));
            assert_eq!(source, source::DAMAGED);
        }
    }
}
