//! Webhooks, and the other servers that a node calls for an account.

use serde_json::Value;

use crate::{Fields, HookEvent, List, view, words};

view! {
    /// A URL that is called when something happens.
    pub struct Webhook {
        /// The URL, without its password.
        uri: &'a str = "uri";
        /// That password, sealed.
        url_password: Option<&'a Value> = "pvt_url_password.secret";
        /// The events that it subscribes to.
        hook: &'a str = "hook";
        /// The configured HTTP method. [`Self::method`] is the one that is used.
        verb: HttpVerb = "http_verb" or HttpVerb::Post;
        /// The configured body format. See [`Self::sends_json`].
        format: &'a str = "format";
        /// The key that signs requests, sealed.
        secret: Option<&'a Value> = "secret";
        /// Fields that are added to each event.
        custom_data: Option<&'a Fields> = "custom_data";
        /// The type of documents whose changes it wants.
        document_type: &'a str = "custom_data.type" or Webhook::ALL;
        /// The kind of change that it wants, such as `doc_created`.
        document_action: &'a str = "custom_data.action" or Webhook::ALL;
        /// Set if failures have disabled it.
        last_problem: Option<&'a str> = "last_problem";
        /// Failures that a release without a log has stored, as REST shows them.
        legacy_failures: List<'a, &'a Fields> = "pvt_failures";
    }

    /// The private addresses that the operator lets tenants reach.
    pub struct AllowList {
        /// Networks in the list for all accounts, and `ADDRESS:PORT` in that for one.
        entries: List<'a, &'a str> = "allow";
    }

    /// A document whose API key signs the handshake of a media stream.
    pub struct SigningKey {
        /// The key, sealed.
        secret: Option<&'a Value> = "api_key";
    }
}

words! {
    /// A webhook's HTTP method.
    pub enum HttpVerb {
        Get = "get",
        Post = "post",
        Put = "put",
    }
}

impl Webhook<'_> {
    /// The hook for changed documents.
    pub const OBJECT: &'static str = "object";
    /// The hook that asks a tax engine.
    pub const TAX: &'static str = "tax";
    /// The hook for everything but taxes.
    pub const ALL: &'static str = "all";

    /// Whether a subscription to the hook `own` includes the events of `hook`.
    pub fn covers(own: &str, hook: &str) -> bool {
        !own.is_empty() && own == hook || own == Self::ALL && hook != Self::TAX
    }

    /// Whether it subscribes to an event.
    pub fn wants(self, event: HookEvent<'_>) -> bool {
        let fits = |wanted: &str, found: &str| wanted == Self::ALL || wanted == found;
        Self::covers(self.hook(), event.hook())
            && (event.hook() != Self::OBJECT
                || fits(self.document_type(), event.document_type())
                    && fits(self.document_action(), event.document_action()))
    }

    /// A tax engine always gets a POST with JSON, because a form cannot hold a list of CDRs.
    pub fn is_tax_engine(self) -> bool {
        self.hook() == Self::TAX
    }

    /// The HTTP method of its requests.
    pub fn method(self) -> HttpVerb {
        if self.is_tax_engine() { HttpVerb::Post } else { self.verb() }
    }

    /// Whether their body is JSON instead of a form.
    pub fn sends_json(self) -> bool {
        self.is_tax_engine() || self.format() == "json"
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_webhook_gets_what_it_asks_for() {
        let wants = |webhook: Value, hook: &str| {
            let event = json!({ "hook_event": hook, "type": "device", "action": "doc_created" });
            Webhook::of(&webhook).wants(HookEvent::of(&event))
        };
        assert!(wants(json!({ "hook": "channel_answer" }), "channel_answer"));
        assert!(wants(json!({ "hook": "all" }), "channel_answer"));
        assert!(!wants(json!({ "hook": "all" }), "tax"));
        assert!(!wants(json!({ "hook": "channel_create" }), "channel_answer"));
        let changes = |filter| wants(json!({ "hook": "object", "custom_data": filter }), "object");
        assert!(changes(json!({ "type": "device", "action": "all" })));
        assert!(!changes(json!({ "type": "user" })));
        assert!(!changes(json!({ "action": "doc_deleted" })));
    }

    #[test]
    fn a_tax_engine_gets_json_whatever_is_configured() {
        for (hook, expected) in [("tax", (HttpVerb::Post, true)), ("all", (HttpVerb::Get, false))] {
            let webhook = json!({ "hook": hook, "http_verb": "get" });
            let webhook = Webhook::of(&webhook);
            assert_eq!((webhook.method(), webhook.sends_json()), expected);
        }
    }
}
