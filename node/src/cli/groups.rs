//! Lists the commands in `fipple --help` by what they are for.

use std::fmt::Write;

use clap::Command;

/// A build shows those of these commands that it has.
const GROUPS: [(&str, &str); 8] = [
    ("Get started", "demo up down console status notices"),
    ("Accounts and phones", "account person people phone phones flow emergency export import"),
    ("Trunks and billing", "carrier carriers route rates credit fraud probes"),
    ("Calls", "calls call originate records sip events app agent rabbitmq"),
    ("Cluster", "init node token members zones drain leave revoke ca operators clock"),
    ("Switches", "switches switch api"),
    ("Data", "docs backup restore retention erase"),
    ("Help", "support completions manual help"),
];

/// Gives the top command a help page with these groups. clap has only one heading for commands.
pub(super) fn grouped(top: Command) -> Command {
    let (style, mut list) = (*top.get_styles().get_header(), String::new());
    for (heading, names) in GROUPS {
        let _ = writeln!(list, "{style}{heading}:{style:#}");
        for name in names.split(' ') {
            let about = match top.find_subcommand(name).and_then(Command::get_about) {
                Some(about) => about.to_string(),
                None if name == "help" => "Print the help of a command".to_owned(),
                None => continue,
            };
            let _ = writeln!(list, "  {name:<12} {about}");
        }
        list.push('\n');
    }
    let options = format!("{style}Options:{style:#}\n{{options}}{{after-help}}");
    top.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{list}{options}"
    ))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::arguments::Arguments;

    #[test]
    fn each_command_is_listed_once() {
        let mut top = grouped(Arguments::command());
        let help = top.render_long_help().to_string();
        for command in top.get_subcommands().filter(|command| !command.is_hide_set()) {
            let line = format!("\n  {:<12} ", command.get_name());
            assert_eq!(help.matches(&line).count(), 1, "{}", command.get_name());
        }
        assert!(help.contains("--data-dir") && help.contains("Exit status:"), "{help}");
    }
}
