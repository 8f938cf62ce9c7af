//! `fipple docs conflicts`

use fipple_rest::operator::{Conflict, ContestedDocument};
use fipple_rest::read;
use serde_json::Value;

use super::client::Client;
use super::documents::{field_name, shortened};
use super::output::{print, print_json};
use super::table::{Table, cell, or_dash};
use crate::Error;

pub(super) async fn list(client: &Client, json: bool) -> Result<(), Error> {
    let conflicts = client.get("/v2/cluster/conflicts").await?;
    if json {
        return print_json(&conflicts);
    }
    let (deletions, values): (Vec<_>, Vec<_>) = read::<Vec<Conflict>>(&conflicts)?
        .into_iter()
        .partition(|conflict| conflict.index == Conflict::DELETION);
    let contested: Vec<ContestedDocument> =
        read(&client.get("/v2/cluster/contested-fields").await?)?;
    let mut sections = Vec::new();
    // Without any conflict, the empty table says so.
    if !values.is_empty() || deletions.is_empty() && contested.is_empty() {
        sections.push(duplicate_values(values));
    }
    if !deletions.is_empty() {
        sections.push(undone_deletions(&deletions));
    }
    if !contested.is_empty() {
        sections.push(contested_fields(&contested));
    }
    print(&sections.join("\n\n"))
}

fn duplicate_values(conflicts: Vec<Conflict>) -> String {
    let mut table = Table::new(["KIND", "VALUE", "USED BY", "ALSO IN"]);
    for conflict in conflicts {
        let documents = conflict.documents.iter();
        let mut names = documents.map(|one| format!("{} {}", one.database, one.document));
        let first = or_dash(names.next());
        let others = names.collect::<Vec<_>>().join(", ");
        table.row([conflict.index, cell(&conflict.value), first, others]);
    }
    table.render()
}

fn undone_deletions(deletions: &[Conflict]) -> String {
    let mut table = Table::new(["NAME", "DATABASE", "DOCUMENT", "WITH"]);
    for deletion in deletions {
        let Some((head, owned)) = deletion.documents.split_first() else { continue };
        let owned: Vec<_> = owned.iter().map(|one| one.document.as_str()).collect();
        let name = cell(&deletion.value);
        table.row([name, head.database.clone(), head.document.clone(), owned.join(", ")]);
    }
    format!(
        "Deletions that an edit has undone. Decide each with\n\
         `fipple docs resolve deletion keep|delete DATABASE DOCUMENT`:\n{}",
        table.render()
    )
}

fn contested_fields(documents: &[ContestedDocument]) -> String {
    let mut table = Table::new(["DATABASE", "DOCUMENT", "FIELD", "USED", "ALSO WRITTEN"]);
    for one in documents {
        for field in &one.fields {
            let mut values: Vec<_> = field.values.iter().map(Value::to_string).collect();
            let used = or_dash(values.pop());
            table.row([
                one.database.clone(),
                one.document.clone(),
                field_name(&field.path),
                shortened(&used),
                values.join(", "),
            ]);
        }
    }
    format!(
        "Fields with conflicting edits. Change each, or confirm the value in use with\n\
         `fipple docs put DATABASE DOCUMENT --merge '{{\"FIELD\": VALUE}}'`:\n{}",
        table.render()
    )
}
