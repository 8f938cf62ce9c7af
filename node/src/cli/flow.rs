//! `fipple flow check`: the faults in a callflow, before a caller finds them.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use fipple_callflow::engine::{Account, Compiler, Fields, program_finding};
use fipple_model::{Callflow, Document, Step};
use fipple_pbx::accounts::checked;
use fipple_pbx::accounts::checker::findings;
use fipple_pbx::accounts::types::type_of_collection;
use fipple_rest::read_data;
use serde::Serialize;
use serde_json::{Value, json};

use super::client::{Client, Warning, segment};
use super::files;
use super::lookup::find_account;
use super::output::{print, print_json};
use super::table::counted;
use crate::Error;

pub(super) const HELP: &str = "\
The file contains a callflow document, {\"numbers\": [...], \"flow\": {...}}, or only its flow. With
--account, fipple also checks that the documents exist that the callflow names, and the callflows
that it leads to. The account's node has to run for this.

Examples:
  fipple flow check reception.json
  fipple flow check reception.json --account Office";

#[derive(Subcommand)]
pub(super) enum Flow {
    /// Check a callflow for unknown modules, dead ends, loops and missing documents
    #[command(after_help = HELP)]
    Check(Check),
}

#[derive(Args)]
pub(super) struct Check {
    /// The file with the callflow, as JSON
    file: PathBuf,
    /// The account that it is for: its name or ID
    #[arg(long)]
    account: Option<String>,
}

pub(super) async fn run(data_dir: &Path, command: Flow, json: bool) -> Result<(), Error> {
    let Flow::Check(Check { file, account }) = command;
    let callflow = read(&file)?;
    let by_node = match &account {
        None => None,
        Some(account) => {
            match check_in(&Client::open(data_dir)?, account, callflow.clone()).await {
                Err(Error::Answer { code, .. }) if code == "faulty_request" => {
                    eprintln!("warning: upgrade the node to check the documents that it names too");
                    None
                }
                problems => Some(problems?),
            }
        }
    };
    let is_complete = by_node.is_some();
    let problems = by_node.unwrap_or_else(|| check_alone(&callflow));
    if json {
        print_json(&json!({ "problems": problems, "documents_checked": is_complete }))?;
    } else {
        for problem in &problems {
            print(&format!("{}: {}", problem.step, problem.text))?;
        }
        if problems.is_empty() {
            print("no problems found")?;
        }
        if account.is_none() {
            eprintln!("To check the documents that it names too, add --account NAME.");
        }
    }
    match problems.len() {
        0 => Ok(()),
        count => {
            let count = counted(count as u64, "problem");
            Err(Error::Usage(format!("{} has {count}", file.display())))
        }
    }
}

#[derive(Serialize)]
struct Problem {
    /// The modules and branches that lead there: `menu > 1 > device`. In another callflow, its ID
    /// comes first: `night: play`.
    step: String,
    #[serde(rename = "problem")]
    text: String,
    path: String,
    rule: String,
}

impl Problem {
    fn new(prefix: &str, callflow: &Fields, Warning { path, rule, message }: Warning) -> Self {
        let (mut way, mut rest) = (Vec::new(), path.as_str());
        let mut next = Callflow(callflow).first_step().zip(path.strip_prefix("flow."));
        while let Some((step, below)) = next {
            rest = below;
            way.push(step.module());
            next = step.children().find_map(|(key, child)| {
                let below = below.strip_prefix(&format!("children.{key}."))?;
                way.push(key);
                Some((child, below))
            });
        }
        let way = if way.is_empty() { "callflow".to_owned() } else { way.join(" > ") };
        Self { step: format!("{prefix}{way}"), text: format!("{rest}: {message}"), path, rule }
    }
}

fn check_alone(callflow: &Fields) -> Vec<Problem> {
    let declared = type_of_collection("callflows").map_or(&[][..], |kind| kind.fields);
    let corrected = checked(declared, callflow.clone());
    let program = Compiler::new(Account::default(), Document(callflow).id(), callflow).finish();
    let found = findings(declared, corrected.as_ref().unwrap_or(callflow));
    let found = found.into_iter().chain(program_finding(&program));
    found
        .map(|it| Warning { path: it.path, rule: it.rule.to_owned(), message: it.message.value })
        .map(|warning| Problem::new("", callflow, warning))
        .collect()
}

/// Has the node check a callflow, and those that it leads to.
async fn check_in(client: &Client, account: &str, first: Fields) -> Result<Vec<Problem>, Error> {
    let account = format!("/v2/accounts/{}", segment(&find_account(client, account).await?.id));
    let path = format!("{account}/schemas/callflows/validation");
    let mut compiler = Compiler::new(Account::default(), Document(&first).id(), &first);
    let (mut problems, mut rest) = (Vec::new(), vec![(String::new(), first)]);
    while let Some((prefix, callflow)) = rest.pop() {
        let warnings = client.check(&path, callflow.clone().into()).await?;
        problems.extend(warnings.into_iter().map(|it| Problem::new(&prefix, &callflow, it)));
        for id in compiler.wanted() {
            match client.get(&format!("{account}/callflows/{}", segment(&id))).await {
                Ok(Value::Object(next)) => {
                    compiler.add(&id, &next);
                    rest.push((format!("{id}: "), next));
                }
                Ok(_) | Err(Error::Answer { status: 400 | 404, .. }) => {}
                Err(error) => return Err(error),
            }
        }
    }
    Ok(problems)
}

/// Reads a callflow document. A flow alone becomes one.
fn read(path: &Path) -> Result<Fields, Error> {
    let damaged = |detail: String| Error::Damaged { file: path.display().to_string(), detail };
    let value = serde_json::from_str(&files::read(path)?)
        .map_err(|error| damaged(format!("it is not valid JSON: {error}")))?;
    let Value::Object(mut fields) = value else {
        return Err(damaged("a callflow is a JSON object, with a field \"flow\"".to_owned()));
    };
    // REST wraps documents like this.
    if let Ok(Value::Object(data)) = read_data(&fields.clone().into())
        && Callflow(&data).first_step().is_some()
    {
        fields = data;
    }
    if !Step(&fields).module().is_empty() {
        fields = Fields::from_iter([("flow".to_owned(), fields.into())]);
    }
    if Callflow(&fields).first_step().is_some_and(|step| !step.module().is_empty()) {
        return Ok(fields);
    }
    let detail = "it has no steps: a callflow looks like {\"numbers\": [\"100\"], \"flow\": \
                  {\"module\": \"device\", \"data\": {\"id\": \"...\"}}}";
    Err(damaged(detail.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::belonging::write_secret;

    #[test]
    fn a_callflow_is_read_in_each_form_that_people_have() {
        let path = std::env::temp_dir().join(format!("fipple-flow-{}", std::process::id()));
        let read = |text: &str| {
            write_secret(&path, text.as_bytes()).unwrap();
            read(&path).map_err(|error| error.to_string())
        };
        let flow = r#"{"module":"hangup"}"#;
        let document = format!(r#"{{"flow":{flow}}}"#);
        let expected = serde_json::from_str::<Fields>(&document).unwrap();
        let envelope = format!(r#"{{"data":{document}}}"#);
        let from_windows = format!("\u{feff}{document}\r\n");
        for text in [flow, &document, &envelope, &from_windows] {
            assert_eq!(read(text).as_ref(), Ok(&expected), "{text}");
        }
        for (text, said) in [
            ("{", "not valid JSON"),
            ("[]", "a JSON object"),
            (r#"{"numbers":["1"]}"#, "no steps"),
            (r#"{"flow":{}}"#, "no steps"),
        ] {
            let error = read(text).unwrap_err();
            assert!(error.contains(said), "{text}: {error}");
        }
        std::fs::remove_file(path).unwrap();
    }
}
