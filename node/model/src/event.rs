//! The events that applications get.

use crate::{CallDirection, List, view};

view! {
    /// An event of the live stream.
    pub struct Event {
        /// What happened, such as `channel_answer` or `doc_edited`.
        name: Option<&'a str> = "event";
        /// Its position in the stream.
        id: Option<&'a str> = "id";
        /// When it happened, in Unix milliseconds.
        time_ms: u64 = "time_ms";
        /// Empty if it belongs to no account.
        account_id: &'a str = "account_id";
        /// The switch that reported it.
        switch: Option<&'a str> = "switch";
        /// The UUID of the call's first leg.
        call_id: &'a str = "call_id";
        /// None unless it is about a leg.
        leg_id: Option<&'a str> = "leg_id";
        /// The bridged leg.
        other_leg_id: Option<&'a str> = "other_leg_id";
        /// As the switch sees the leg.
        direction: Option<CallDirection> = "direction";
        /// The caller ID name.
        caller_name: &'a str = "from_name";
        /// The caller ID number.
        caller_number: &'a str = "from";
        /// The leg's destination number.
        destination: &'a str = "to";
        /// The called party's name.
        callee_name: &'a str = "callee_id_name";
        /// The called party's number. Nodes of earlier releases do not report it.
        callee_number: Option<&'a str> = "callee_id_number";
        /// The leg's phone.
        device_id: &'a str = "device_id";
        /// The hangup cause.
        cause: Option<&'a str> = "cause";
        /// The DTMF digit.
        digit: Option<&'a str> = "digit";
        /// The application's own data.
        application_vars: Option<&'a serde_json::Value> = "custom_application_vars";
        /// The document that changed.
        document_id: &'a str = "document_id";
        /// That document's type.
        document_type: &'a str = "type";
    }

    /// An event with Kazoo's field names, as webhooks get it.
    pub struct HookEvent {
        /// The term in which a pair has restored its leg; 0 if none has.
        term: u64 = "term";
        /// The hook that it belongs to.
        hook: &'a str = "hook_event";
        /// The type of the document that changed.
        document_type: &'a str = "type";
        /// How it changed, such as `doc_created`.
        document_action: &'a str = "action";
        /// The leg's phone.
        device_id: Option<&'a str> = "authorizing_id";
        /// As the switch sees the leg.
        direction: Option<CallDirection> = "call_direction";
        /// The caller ID number.
        caller_number: &'a str = "caller_id_number";
        /// The called party's number.
        callee_number: &'a str = "callee_id_number";
        /// The address in the SIP From header.
        sip_from: Option<&'a str> = "from";
        /// The address in the To header.
        sip_to: Option<&'a str> = "to";
        /// The Request-URI.
        sip_request: Option<&'a str> = "request";
    }

    /// A request to a tax engine.
    pub struct TaxBatch {
        /// The same legs always get the same ID.
        id: &'a str = "batch";
        /// The legs to tax.
        legs: List<'a, TaxedLeg<'a>> = "records";
    }

    /// One leg of a [`TaxBatch`].
    pub struct TaxedLeg {
        /// Its UUID.
        uuid: Option<&'a str> = "uuid";
        /// When it ended, in Unix milliseconds.
        ended_at_ms: Option<u64> = "ended_at_ms";
    }
}
