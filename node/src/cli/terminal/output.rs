//! Writes to standard output. Its reader, such as `head`, may close it at any time.

use std::io::{self, IsTerminal, Write};

use serde_json::Value;

use crate::Error;

/// Prints `text` and ends the line. If the reader has closed the output, that is not an error.
pub(crate) fn print(text: &str) -> Result<(), Error> {
    print_on(text).map(drop)
}

/// Prints one of many lines, and returns whether the output is still open.
pub(crate) fn print_on(text: &str) -> Result<bool, Error> {
    let mut out = io::stdout().lock();
    match writeln!(out, "{}", text.trim_end_matches('\n')).and_then(|()| out.flush()) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(Error::io("write the output")(error)),
    }
}

/// Prints JSON, indented.
pub(crate) fn print_json(value: &Value) -> Result<(), Error> {
    print(&format!("{value:#}"))
}

/// Asks a question. `verb` says what `--yes` would do without a terminal.
pub(crate) fn agrees(question: &str, verb: &str) -> Result<bool, Error> {
    if !io::stdin().is_terminal() {
        let why = format!("cannot ask for confirmation without a terminal: add --yes to {verb}");
        return Err(Error::Usage(why));
    }
    print(&format!("{question} [y/N]"))?;
    let mut answer = String::new();
    io::stdin().read_line(&mut answer).map_err(Error::io("read the answer"))?;
    Ok(matches!(answer.trim(), "y" | "Y" | "yes"))
}
