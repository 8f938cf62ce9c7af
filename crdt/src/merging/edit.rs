//! Finds the automerge operations that turn a document into the requested one.
//!
//! Objects change field by field and lists element by element, so that what two people do at the
//! same time merges.

use std::sync::Arc;

use automerge::hydrate;
use automerge::transaction::{CommitOptions, Transactable};
use automerge::{ActorId, Automerge, AutomergeError, Change, ObjId, Prop, ROOT, ScalarValue};
use serde_json::{Map, Value};

use super::name::{NO_ACTOR, name};
use crate::schema::identity;

/// The field that says what kind of step an object in a callflow is. If it changes, the object is
/// another step, and gets nothing of the old one.
const KIND: &str = "module";

/// Largest lists that are compared element by element, counted as the product of their lengths: the
/// comparison takes four bytes for each. Larger ones are replaced.
const COMPARED_ELEMENTS: usize = 1 << 20;

/// Makes the fields of a document `target`, where they are `present`. None if that is the same.
pub(super) fn edit(
    document: &mut Arc<Automerge>,
    present: &Map<String, Value>,
    time_ms: Option<u64>,
    target: &Map<String, Value>,
) -> Result<Option<Change>, AutomergeError> {
    // The actor is known only once the change is.
    let mut draft = Automerge::clone(document).with_actor(ActorId::from(NO_ACTOR));
    let mut transaction = draft.transaction();
    if document.is_empty() {
        transaction.init_root_from_hydrate(&hydrated_fields(target))?;
    } else {
        change_object(&mut transaction, &ROOT, present, target)?;
    }
    if transaction.pending_ops() == 0 {
        return Ok(None);
    }
    let time = time_ms.unwrap_or_default() as i64;
    transaction.commit_with(CommitOptions::default().with_time(time));
    let Some(change) = draft.get_last_local_change().as_ref().and_then(name) else {
        return Ok(None);
    };
    Arc::make_mut(document).apply_changes([change.clone()])?;
    Ok(Some(change))
}

fn change_object(
    transaction: &mut impl Transactable,
    object: &ObjId,
    present: &Map<String, Value>,
    target: &Map<String, Value>,
) -> Result<(), AutomergeError> {
    for name in present.keys().filter(|name| !target.contains_key(*name)) {
        transaction.delete(object, name.as_str())?;
    }
    for (name, value) in target {
        change_value(transaction, object, name.as_str().into(), present.get(name), value)?;
    }
    Ok(())
}

fn change_value(
    transaction: &mut impl Transactable,
    at: &ObjId,
    place: Prop,
    present: Option<&Value>,
    value: &Value,
) -> Result<(), AutomergeError> {
    if present == Some(value) {
        return Ok(());
    }
    if present.is_none() {
        return put(transaction, at, place, value, false);
    }
    // Writing to a conflicted field resolves the conflict.
    let is_contested = transaction.get_all(at, place.clone())?.len() > 1;
    let inner = transaction.get(at, place.clone())?.filter(|_| !is_contested).map(|(_, id)| id);
    match (inner, present, value) {
        (Some(inner), Some(Value::Object(present)), Value::Object(fields))
            if present.get(KIND) == fields.get(KIND) =>
        {
            change_object(transaction, &inner, present, fields)
        }
        (Some(inner), Some(Value::Array(present)), Value::Array(elements))
            if (present.len() + 1) * (elements.len() + 1) <= COMPARED_ELEMENTS =>
        {
            change_list(transaction, &inner, present, elements)
        }
        _ => put(transaction, at, place, value, false),
    }
}

/// Diffs a list by longest common subsequence: keeps the common elements, removes the others, and
/// inserts the new ones.
fn change_list(
    transaction: &mut impl Transactable,
    list: &ObjId,
    present: &[Value],
    target: &[Value],
) -> Result<(), AutomergeError> {
    let (rows, columns) = (present.len(), target.len());
    let is_same = |row: usize, column: usize| identity(&present[row]) == identity(&target[column]);
    let mut common = vec![vec![0_u32; columns + 1]; rows + 1];
    for row in (0..rows).rev() {
        for column in (0..columns).rev() {
            common[row][column] = match is_same(row, column) {
                true => common[row + 1][column + 1] + 1,
                false => common[row + 1][column].max(common[row][column + 1]),
            };
        }
    }
    let (mut row, mut column) = (0, 0);
    while row < rows || column < columns {
        if row < rows && column < columns && is_same(row, column) {
            change_value(transaction, list, column.into(), Some(&present[row]), &target[column])?;
            (row, column) = (row + 1, column + 1);
        } else if column == columns
            || row < rows && common[row + 1][column] >= common[row][column + 1]
        {
            transaction.delete(list, column)?;
            row += 1;
        } else {
            put(transaction, list, column.into(), &target[column], true)?;
            column += 1;
        }
    }
    Ok(())
}

fn put(
    transaction: &mut impl Transactable,
    at: &ObjId,
    place: Prop,
    value: &Value,
    is_new_element: bool,
) -> Result<(), AutomergeError> {
    match (hydrated(value), &place) {
        (hydrate::Value::Scalar(scalar), Prop::Seq(index)) if is_new_element => {
            transaction.insert(at, *index, scalar)
        }
        (hydrate::Value::Scalar(scalar), _) => transaction.put(at, place, scalar),
        (object, _) => {
            transaction.batch_create_object(at, place, &object, is_new_element).map(drop)
        }
    }
}

#[expect(clippy::disallowed_types, reason = "automerge takes nothing else, and sorts it")]
fn hydrated_fields(fields: &Map<String, Value>) -> hydrate::Map {
    let fields = fields.iter().map(|(name, value)| (name.as_str(), hydrated(value)));
    fields.collect::<std::collections::HashMap<_, _>>().into()
}

fn hydrated(value: &Value) -> hydrate::Value {
    match value {
        Value::Object(fields) => hydrate::Value::Map(hydrated_fields(fields)),
        Value::Array(elements) => {
            hydrate::Value::List(elements.iter().map(hydrated).collect::<Vec<_>>().into())
        }
        Value::Null => hydrate::Value::Scalar(ScalarValue::Null),
        Value::Bool(one) => hydrate::Value::Scalar((*one).into()),
        Value::String(text) => hydrate::Value::Scalar(text.as_str().into()),
        Value::Number(number) => hydrate::Value::Scalar(match (number.as_i64(), number.as_u64()) {
            (Some(number), _) => ScalarValue::Int(number),
            (None, Some(number)) => ScalarValue::Uint(number),
            (None, None) => ScalarValue::F64(number.as_f64().unwrap_or_default()),
        }),
    }
}
