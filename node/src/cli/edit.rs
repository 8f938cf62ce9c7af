//! `fipple docs edit`: a document in the user's own editor.

use std::path::Path;
use std::process::Command;

use fipple_rest::{Envelope, read};
use hyper::Method;
use serde_json::Value;

use super::belonging::write_secret;
use super::client::Client;
use super::files;
use super::output::{print, print_json};
use super::table::or_dash;
use crate::Error;

/// The editor if neither VISUAL nor EDITOR is set.
const EDITOR: &str = if cfg!(windows) { "notepad" } else { "vi" };

/// Lets the user change a document, and writes it back unless someone else has changed it since. If
/// it cannot be written, the user's text stays in a file, and the error names the file.
pub(super) async fn edit(client: &Client, path: &str, json: bool) -> Result<(), Error> {
    let response = client.get_envelope(path).await?;
    let Envelope { revision, .. } = read(&response)?;
    let before = serde_json::to_string_pretty(&response["data"]).unwrap_or_default() + "\n";
    let name = format!("fipple-{}-{}.json", std::process::id(), client.now_ms());
    let file = std::env::temp_dir().join(name);
    write_secret(&file, before.as_bytes())?;
    run_editor(&file)?;
    let after = files::read(&file)?;
    let written = if after == before {
        Ok(None)
    } else {
        write(client, path, &after, revision.as_deref()).await
    };
    match written {
        Ok(written) => {
            remove(&file)?;
            match written {
                Some(written) if json => print_json(&written),
                Some(written) => print(&format!(
                    "written, revision {}",
                    or_dash(read::<Envelope>(&written)?.revision)
                )),
                None => print("nothing changed"),
            }
        }
        Err(error) => {
            let kept = file.display();
            let hint = format!(
                "{error}\nYour changes are in {kept}. To write them, run \
                 `fipple docs put DATABASE DOCUMENT @{kept}`"
            );
            Err(match error {
                Error::Answer { status, code, .. } => Error::Answer { status, code, message: hint },
                _ => Error::Usage(hint),
            })
        }
    }
}

async fn write(
    client: &Client,
    path: &str,
    after: &str,
    revision: Option<&str>,
) -> Result<Option<Value>, Error> {
    let fields: Value = serde_json::from_str(after)
        .map_err(|error| Error::Usage(format!("this is not valid JSON: {error}")))?;
    client.write(Method::POST, path, &fields, revision).await.map(Some)
}

/// The program and its options: `code --wait`, or a path with spaces, quoted or not.
fn words_of(editor: &str) -> Vec<String> {
    if Path::new(editor).is_file() {
        return vec![editor.to_owned()];
    }
    // Outside quotes, a shell would drop the backslashes of a Windows path.
    let as_shell = shlex::split(editor).filter(|_| !cfg!(windows) || editor.contains('"'));
    as_shell.unwrap_or_else(|| editor.split_whitespace().map(str::to_owned).collect())
}

fn run_editor(file: &Path) -> Result<(), Error> {
    let mut named = ["VISUAL", "EDITOR"].into_iter().filter_map(|name| std::env::var(name).ok());
    let editor = named.find(|text| !text.trim().is_empty()).unwrap_or_else(|| EDITOR.into());
    let mut words = words_of(&editor).into_iter();
    let ended = Command::new(words.next().unwrap_or_default()).args(words).arg(file).status();
    let ended = ended.map_err(Error::io(format!("run the editor {editor}")))?;
    if ended.success() {
        return Ok(());
    }
    Err(Error::Usage(format!("the editor {editor} failed ({ended}), so nothing was written")))
}

fn remove(file: &Path) -> Result<(), Error> {
    std::fs::remove_file(file).map_err(Error::file("remove", &file.display()))
}
