//! A rehearsal's report, as text.

use std::fmt::{self, Formatter};

use super::report::{Finding, Interruption, OutageReport, Rehearsal};

/// How many calls or reasons a finding lists. The JSON has all.
const LISTED_MAX: usize = 6;

const COLUMNS: usize = 100;

impl Rehearsal {
    /// Whether every call works, also two minutes into each fault.
    pub fn has_passed(&self) -> bool {
        self.failures.is_empty() && self.faults.iter().all(|fault| fault.failures.is_empty())
    }

    /// The result in one sentence.
    pub fn headline(&self) -> String {
        let hurting = self.faults.iter().filter(|fault| !fault.failures.is_empty());
        let hurting = Vec::from_iter(hurting.map(|fault| fault.fault.as_str()));
        match (self.failures.is_empty(), &hurting[..]) {
            (true, []) if self.faults.is_empty() => "Every call works.".to_owned(),
            (true, []) => "Every call works, and recovers from each fault.".to_owned(),
            (true, _) => format!("Calls go wrong if {}.", hurting.join(", or if ")),
            (false, []) => "Calls go wrong without any fault.".to_owned(),
            (false, _) => {
                format!(
                    "Calls go wrong without any fault, and more if {}.",
                    hurting.join(", or if ")
                )
            }
        }
    }

    fn write_finding(&self, f: &mut Formatter<'_>, finding: &Finding) -> fmt::Result {
        let Finding { account, kind, site, problem, reasons, calls } = finding;
        let account =
            if self.accounts.len() > 1 { format!(" of {account}") } else { String::new() };
        let (callers, calls) = (callers(kind, site.as_deref()), list(calls));
        wrap(f, "  - ", &format!("{callers}{account} ({calls}): each {problem}."))?;
        reasons.iter().take(LISTED_MAX).try_for_each(|it| wrap(f, "      ", &format!("{it}.")))
    }

    fn write_outage(&self, f: &mut Formatter<'_>, outage: &OutageReport) -> fmt::Result {
        let OutageReport { fault, failures, interruptions, status, disagreements } = outage;
        writeln!(f, "\nIf {fault}:")?;
        failures.iter().try_for_each(|finding| self.write_finding(f, finding))?;
        for Interruption { kind, site, seconds } in interruptions {
            let time = seconds.map_or("over two minutes".to_owned(), |it| format!("{it} s"));
            let callers = callers(kind, site.as_deref());
            wrap(f, "  - ", &format!("{callers} get through after {time}."))?;
        }
        for text in status.iter().filter(|_| !failures.is_empty()) {
            wrap(f, "  ", &format!("fipple status: {text}"))?;
        }
        for text in disagreements {
            wrap(f, "  ", &format!("fipple status disagrees. {text}"))?;
        }
        Ok(())
    }
}

impl fmt::Display for Rehearsal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        wrap(f, "", &self.headline())?;
        write!(f, "\n{}", self.callers)?;
        if !self.failures.is_empty() {
            writeln!(f, "\nWithout any fault:")?;
            self.failures.iter().try_for_each(|finding| self.write_finding(f, finding))?;
        }
        let (unnoticed, noticed): (Vec<_>, Vec<_>) = self.faults.iter().partition(|outage| {
            outage.failures.is_empty()
                && outage.interruptions.is_empty()
                && outage.disagreements.is_empty()
        });
        noticed.into_iter().try_for_each(|outage| self.write_outage(f, outage))?;
        let unnoticed = Vec::from_iter(unnoticed.iter().map(|outage| outage.fault.clone()));
        let rehearsed = [
            format!("accounts: {}", list(&self.accounts)),
            format!("machines: {}", self.machines.join(", ")),
            format!("local times: {}", self.times.join(", ")),
        ];
        for (heading, lines) in [
            ("New calls are not affected if", &unnoticed[..]),
            ("Rehearsed", &rehearsed),
            ("Stand-ins", &self.stood_in),
            ("Untested", &self.untested),
        ] {
            if !lines.is_empty() {
                writeln!(f, "\n{heading}:")?;
            }
            lines.iter().try_for_each(|line| wrap(f, "  - ", line))?;
        }
        Ok(())
    }
}

/// Such as `Emergency calls at shop`.
fn callers(kind: &str, site: Option<&str>) -> String {
    let (first, rest) = kind.split_at(1);
    let site = site.map(|site| format!(" at {site}")).unwrap_or_default();
    format!("{}{rest}{site}", first.to_uppercase())
}

fn list(all: &[String]) -> String {
    let listed = all[..all.len().min(LISTED_MAX)].join(", ");
    match all.len().saturating_sub(LISTED_MAX) {
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}

/// Writes a paragraph. Its further lines are indented by the width of `start`.
fn wrap(f: &mut Formatter<'_>, start: &str, text: &str) -> fmt::Result {
    let mut line = start.to_owned();
    // Names come from the user's files, and must not control the terminal.
    for word in text.split(|letter: char| letter == ' ' || letter.is_control()) {
        if line.len() > start.len() {
            if line.chars().count() + word.chars().count() >= COLUMNS {
                writeln!(f, "{line}")?;
                line = " ".repeat(start.len());
            } else {
                line.push(' ');
            }
        }
        line.push_str(word);
    }
    writeln!(f, "{line}")
}
