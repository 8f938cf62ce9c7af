//! `fipple flow check`: the faults in a callflow, before a caller finds them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use fipple_callflow::engine::{
    Account, Compiler, Fields, Problem, Program, check, check_with_kinds, references,
};
use fipple_model::{Callflow, Document, Step};
use fipple_rest::read_data;
use fipple_store::documents::database_of;
use serde_json::{Value, json};

use super::client::{Client, segment};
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
    let problems = match &account {
        None => {
            let program = Compiler::new(Account::default(), "", &callflow).finish();
            let named = references(&program);
            check(&program, &named)
        }
        Some(account) => {
            let documents = Documents::of(Client::open(data_dir)?, account).await?;
            let program = documents.compile(&callflow).await?;
            let existing = documents.existing(&program).await?;
            check_with_kinds(&program, &existing)
        }
    };
    if json {
        let rows: Vec<Value> = problems.iter().map(as_json).collect();
        print_json(&json!({ "problems": rows, "documents_checked": account.is_some() }))?;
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

fn as_json(problem: &Problem) -> Value {
    json!({ "step": problem.step, "problem": problem.text })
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

/// The documents of an account, as a node has them.
struct Documents {
    client: Client,
    account: Account,
}

impl Documents {
    async fn of(client: Client, account: &str) -> Result<Self, Error> {
        let id = find_account(&client, account).await?.id;
        Ok(Self { client, account: Account { id, ..Account::default() } })
    }

    /// A document's fields; none if it does not exist.
    async fn get(&self, id: &str) -> Result<Option<Fields>, Error> {
        let database = segment(&database_of(&self.account.id));
        let path = format!("/v2/databases/{database}/documents/{}", segment(id));
        match self.client.get(&path).await {
            Ok(Value::Object(fields)) => Ok(Some(fields)),
            Ok(_) => Ok(None),
            Err(Error::Answer { status: 404, .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Compiles a callflow with those that it leads to, as a call would run them.
    async fn compile(&self, callflow: &Fields) -> Result<Program, Error> {
        let mut compiler = Compiler::new(self.account.clone(), "", callflow);
        loop {
            let wanted = compiler.wanted();
            if wanted.is_empty() {
                return Ok(compiler.finish());
            }
            for id in wanted {
                if let Some(fields) = self.get(&id).await? {
                    compiler.add(&id, &fields);
                }
            }
        }
    }

    /// Those of the documents that a callflow names which exist, with their kinds.
    async fn existing(&self, program: &Program) -> Result<BTreeMap<String, String>, Error> {
        let mut existing = BTreeMap::new();
        for id in references(program) {
            if let Some(fields) = self.get(&id).await? {
                existing.insert(id, Document(&fields).kind().to_owned());
            }
        }
        Ok(existing)
    }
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
