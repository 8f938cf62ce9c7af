//! `fipple completions` and `fipple manual`, generated from the command line's own definition. Edge
//! builds leave them out: their packages contain what a full build has written.

use std::io;
use std::path::{Path, PathBuf};

use clap::{Args, Command, CommandFactory};
use clap_complete::Shell;
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};

use super::arguments::Arguments;
use super::output::print;
use crate::Error;

/// The arguments of `fipple completions`.
#[derive(Args)]
pub(super) struct Completions {
    /// The shell
    #[arg(value_enum)]
    shell: Shell,
}

/// The arguments of `fipple manual`.
#[derive(Args)]
pub(super) struct Manual {
    /// The directory for the pages, one for each command
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
}

/// Prints the completion script of a shell.
pub(super) fn completions(completions: &Completions) -> Result<(), Error> {
    let mut text = Vec::new();
    clap_complete::generate(completions.shell, &mut Arguments::command(), "fipple", &mut text);
    print(&String::from_utf8_lossy(&text))
}

/// Writes the man pages: `fipple.1`, and one for each command, such as `fipple-switch-check.1`.
pub(super) fn manual(manual: &Manual) -> Result<(), Error> {
    let directory = manual.out.display();
    let mut root = Arguments::command().disable_help_subcommand(true);
    // Gives each command its full name.
    root.build();
    std::fs::create_dir_all(&manual.out)
        .and_then(|()| write_pages(&root, &manual.out))
        .map_err(Error::file("write the man pages to", &directory))?;
    print(&format!("wrote the man pages to {directory}. Read them with:  man {directory}/fipple.1"))
}

#[expect(clippy::disallowed_methods, reason = "the user's own directory, not a node's")]
fn write_pages(command: &Command, directory: &Path) -> io::Result<()> {
    // clap's own section would join the lines of the examples.
    let notes = command.get_after_long_help().or(command.get_after_help());
    let notes = notes.map(ToString::to_string);
    let without_notes = command.clone().after_help(None::<&str>).after_long_help(None::<&str>);
    let man = Man::new(without_notes);
    let mut page = Vec::new();
    man.render(&mut page)?;
    if let Some(notes) = notes {
        let mut section = Roff::new();
        section.control("SH", ["NOTES"]).control("nf", []).text([roman(notes)]).control("fi", []);
        section.to_writer(&mut page)?;
    }
    std::fs::write(directory.join(man.get_filename()), page)?;
    let mut below = command.get_subcommands().filter(|below| !below.is_hide_set());
    below.try_for_each(|below| write_pages(below, directory))
}
