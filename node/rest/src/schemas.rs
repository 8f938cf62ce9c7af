//! The schemas of the responses that `account` and `operator` list.

#[test]
fn schemas_are_up_to_date() {
    let schemas = fipple_schemas::of_responses(|generator| {
        generator.subschema_for::<crate::UnansweredNode>();
        crate::account::describe(generator);
        crate::operator::describe(generator);
    });
    fipple_schemas::check("rest", schemas);
}
