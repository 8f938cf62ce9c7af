//! The schemas of callflow steps: a union by `module`, from the modules' declarations.

use fipple_callflow::schema::{StepType, step_types};
use serde_json::{Value, json};

use super::documents::Usage;
use super::schemas::{Schemas, named, pointer, type_name};

impl Schemas {
    /// Defines `Step`, which admits only what runs, and `StoredStep`, which admits all that is
    /// accepted with a warning too.
    pub(super) fn steps(&mut self) {
        let known: Value = step_types().map(|step| self.step(step, Usage::Input)).collect();
        let mapping: Value = step_types().map(|it| (it.name, pointer(&name_of(it)))).collect();
        let discriminator = json!({ "propertyName": "module", "mapping": mapping });
        self.define("Step", json!({ "oneOf": known, "discriminator": discriminator }));

        let known = step_types().map(|step| self.step(step, Usage::Stored));
        let stored: Value = known.chain([named("OtherStep")]).collect();
        self.define("StoredStep", json!({ "anyOf": stored }));
        self.define("OtherStep", other_step());

        let children = |step| json!({ "type": "object", "additionalProperties": named(step) });
        let mut input = children("Step");
        input["description"] =
            "The next steps by outcome, such as a digit; _ is for any other".into();
        self.define("Children", input);
        self.define("StoredChildren", children("StoredStep"));
        self.stream_command();
    }

    /// The channel commands `stream` and `listen` take the settings of the step `listen`.
    fn stream_command(&mut self) {
        let Some(listen) = step_types().find(|step| step.name == "listen") else { return };
        let mut schema = self.object("StreamCommand", listen.settings, Usage::Input);
        schema["properties"]["action"] = json!({ "enum": ["stream", "listen"] });
        schema["required"] = json!(["action", "url"]);
        schema["additionalProperties"] = false.into();
        let command = self.define("StreamCommand", schema);
        self.add_variant("ChannelCommand", command);
    }

    fn step(&mut self, step: &StepType, usage: Usage) -> Value {
        let fields: Vec<_> = step.fields().copied().collect();
        let stem = format!("{}Settings", type_name(step.name));
        let settings = self.object(&stem, &fields, Usage::Input);
        let needs_data = fields.iter().any(|field| field.is_required);
        let own = json!({
            "type": "object",
            "required": if needs_data { json!(["module", "data"]) } else { json!(["module"]) },
            "properties": {
                "module": { "const": step.name, "default": step.name },
                "data": self.define(&stem, settings),
            },
        });
        // Validators try every module. The children come last, or each try would descend into them.
        let children = named(&usage.name("Children"));
        let next = json!({ "type": "object", "properties": { "children": children } });
        let schema = json!({ "description": step.about, "allOf": [own, next] });
        self.define(&usage.name(&name_of(step)), schema)
    }
}

/// What all steps have in common.
fn other_step() -> Value {
    json!({
        "type": "object",
        "description":
            "A stored step with an unknown module, or with settings that do not fit its module",
        "required": ["module"],
        "properties": {
            "module": { "type": "string" },
            "data": { "type": "object" },
            "children": named("StoredChildren"),
        },
    })
}

fn name_of(step: &StepType) -> String {
    format!("{}Step", type_name(step.name))
}
