//! Writes the XML that FreeSWITCH reads.

use std::fmt::Write;

use fipple_protocol::Inert;

/// What FreeSWITCH gets for a question that this node cannot answer. It then asks the next node,
/// and at last reads its own files.
pub const NOT_FOUND: &str = "<document type=\"freeswitch/xml\"><section name=\"result\">\
                                    <result status=\"not found\"/></section></document>\n";

/// A user of a realm, as the switch looks for it.
pub(super) struct User<'a> {
    pub(super) name: &'a str,
    pub(super) is_cacheable: bool,
    pub(super) parameters: &'a [(&'static str, String)],
    pub(super) variables: &'a [(&'static str, String)],
}

/// A realm with some of its users.
pub(super) fn domain<'a>(realm: &str, users: impl Iterator<Item = User<'a>>) -> String {
    let mut xml = format!("<domain name=\"{}\">\n", Inert::xml(realm));
    for User { name, is_cacheable, parameters, variables } in users {
        // Not a duration: above 2,147,483 ms, the entry would expire at once (`switch_xml.c:2216`).
        let cacheable = if is_cacheable { " cacheable=\"true\"" } else { "" };
        // Writing to a string cannot fail.
        let _ = writeln!(xml, "<user id=\"{}\"{cacheable}>", Inert::xml(name));
        // A user without `<params>` would need no password (`sofia_reg.c:3230`), although
        // FreeSWITCH adds the element itself if it is missing.
        for (list, item, values) in
            [("params", "param", parameters), ("variables", "variable", variables)]
        {
            let _ = writeln!(xml, "<{list}>");
            for (name, value) in values {
                let _ = writeln!(xml, "<{item} name=\"{name}\" value=\"{}\"/>", Inert::xml(value));
            }
            let _ = writeln!(xml, "</{list}>");
        }
        xml.push_str("</user>\n");
    }
    xml.push_str("</domain>\n");
    xml
}

/// The answer to a question about a realm.
pub(super) fn document(domain: &str) -> String {
    format!(
        "<document type=\"freeswitch/xml\"><section name=\"directory\">\n{domain}</section>\
         </document>\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_text_can_add_an_element_or_an_attribute() {
        let hostile = "\"/><param name=\"a1-hash\" value=\"\"/>&\r\n\0<!--#exec-->";
        let values = [("name", hostile.to_owned())];
        let user =
            User { name: hostile, is_cacheable: true, parameters: &values, variables: &values };
        let xml = document(&domain(hostile, std::iter::once(user)));
        assert_eq!(xml.matches("<param ").count(), 1);
        assert!(!xml.contains("<!--") && !xml.contains('\0') && !xml.contains('\r'), "{xml}");
        assert_eq!(xml.matches("&#60;param&#32;name&#61;&#34;a1-hash&#34;").count(), 4);
    }
}
