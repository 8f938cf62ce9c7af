//! The report that CI servers read: JUnit XML, with a test case for each seed.

use std::io::{self, Write};

use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesText, Event};

/// The result of one seed.
pub(super) struct TestCase {
    pub(super) seed: u64,
    /// How long it took on this machine.
    pub(super) seconds: f64,
    pub(super) problem: Option<Problem>,
}

pub(super) struct Problem {
    /// Whether the seed could not be played. Otherwise it has failed.
    pub(super) is_error: bool,
    /// The broken rule, for example.
    pub(super) message: String,
    pub(super) details: String,
}

pub(super) fn write(out: impl Write, suite: &str, cases: &[TestCase]) -> io::Result<()> {
    let problems = cases.iter().filter_map(|case| case.problem.as_ref());
    let errors = problems.clone().filter(|problem| problem.is_error).count();
    let suite = legal(suite);
    let totals = [
        ("name", &*suite),
        ("tests", &cases.len().to_string()),
        ("failures", &(problems.count() - errors).to_string()),
        ("errors", &errors.to_string()),
        ("time", &format!("{:.3}", cases.iter().map(|case| case.seconds).sum::<f64>())),
    ];
    let mut writer = Writer::new_with_indent(out, b' ', 2);
    writer.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    writer.create_element("testsuites").write_inner_content(|writer| {
        let element = writer.create_element("testsuite").with_attributes(totals);
        element
            .write_inner_content(|writer| {
                cases.iter().try_for_each(|case| case.write(writer, &suite))
            })
            .map(drop)
    })?;
    writer.into_inner().flush()
}

impl TestCase {
    fn write(&self, writer: &mut Writer<impl Write>, suite: &str) -> io::Result<()> {
        let element = writer.create_element("testcase").with_attributes([
            ("classname", suite),
            ("name", &format!("seed {}", self.seed)),
            ("time", &format!("{:.3}", self.seconds)),
        ]);
        let Some(problem) = &self.problem else { return element.write_empty().map(drop) };
        let written = element.write_inner_content(|writer| {
            writer
                .create_element(if problem.is_error { "error" } else { "failure" })
                .with_attribute(("message", &*legal(&problem.message)))
                .write_text_content(BytesText::new(&legal(&problem.details)))
                .map(drop)
        });
        written.map(drop)
    }
}

/// XML cannot have most control characters, not even escaped.
fn legal(text: &str) -> String {
    let is_illegal =
        |c: char| c < ' ' && !"\t\n\r".contains(c) || matches!(c, '\u{fffe}' | '\u{ffff}');
    text.replace(is_illegal, "\u{fffd}")
}
