//! The emulated people who keep the office busy: customers, and the staff with their phones.

use std::time::Duration;

use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::{Error, InboundCall, SwitchHandle, Uuid};
use futures_util::future::try_join_all;
use tokio::sync::watch;
use tokio::time::sleep;

use super::nodes::{NodeStatus, running};
use super::office::{Employee, MAIN_NUMBER, Office, direct_number};

const CUSTOMERS: [&str; 14] = [
    "Olivia Grant",
    "Marcus Reed",
    "Elena Petrova",
    "Riverside Couriers",
    "Noah Fischer",
    "Amara Diallo",
    "Kenji Sato",
    "Hudson Bike Tours",
    "Leah Goldberg",
    "Victor Santos",
    "Mei Tanaka",
    "Park Slope School",
    "Omar Haddad",
    "Claire Dubois",
];

/// How long a customer listens to the IVR before pressing a digit.
const LISTENS: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug)]
pub(super) enum Call {
    /// A customer calls the main number and presses this digit.
    Ivr(char),
    /// A customer calls the DID of this extension.
    Direct(u16),
    /// One extension calls another.
    Internal(u16, u16),
    /// This extension calls a customer.
    Outbound(u16),
}

/// The calls of about a minute: how many seconds the caller stays on the line, and the seconds
/// until the next call. The first ones are short, so that there is a history at once. They leave
/// one agent free for the visitor.
const SCHEDULE: [(Call, u64, u64); 11] = [
    (Call::Direct(106), 4, 0),
    (Call::Internal(102, 107), 3, 0),
    (Call::Direct(108), 3, 1),
    (Call::Ivr('2'), 32, 0),
    (Call::Ivr('1'), 7, 5),
    (Call::Internal(106, 107), 24, 8),
    (Call::Ivr('2'), 28, 10),
    (Call::Direct(102), 19, 9),
    (Call::Direct(107), 23, 7),
    (Call::Ivr('2'), 27, 6),
    (Call::Internal(102, 106), 11, 13),
];

/// Each customer's name and number. Counting starts over after the last one.
pub(super) fn customer(index: usize) -> (&'static str, String) {
    let index = index % CUSTOMERS.len();
    (CUSTOMERS[index], format!("+14155550{}", 141 + index))
}

/// A call from the PSTN.
pub(super) fn from_customer(name: &str, number: &str, dialed: &str) -> InboundCall {
    InboundCall {
        caller_id_name: name.to_owned(),
        context: "public".into(),
        variables: vec![("sip_gateway".into(), "emulated".into())],
        ..InboundCall::new(number, dialed)
    }
}

/// Registers the phones. The nodes check their passwords.
pub(super) async fn register(switch: &SwitchHandle, staff: &[Employee]) -> Result<(), Error> {
    let all = staff.iter().map(|Employee { phone, habits, .. }| async move {
        switch.set_habits(&phone.address(), habits.clone()).await?;
        // A refusal shows in the console: the visitor may have disabled the phone.
        switch.log_in(phone.clone()).await
    });
    try_join_all(all).await.map(drop)
}

/// Repeats the schedule, and renews the registrations, until the switch stops. Nobody calls without
/// the nodes and the ID of an `account`, or while it has an application.
pub(super) async fn keep_calling(
    switch: SwitchHandle,
    staff: Vec<Employee>,
    account: Option<(watch::Receiver<Vec<NodeStatus>>, String)>,
) {
    let mut customers = (0..).map(customer);
    loop {
        for ((call, length_s, pause_s), customer) in SCHEDULE.into_iter().zip(&mut customers) {
            if let Some((nodes, account)) = &account
                && let Some(node) = running(nodes).first()
                && matches!(Office::has_application(&node.client, account).await, Ok(false))
            {
                // The visitor can change the office, so a call that it refuses is no fault.
                let _refused =
                    place(&switch, &staff, call, customer, Duration::from_secs(length_s)).await;
            }
            sleep(Duration::from_secs(pause_s)).await;
        }
        if register(&switch, &staff).await.is_err() {
            return;
        }
    }
}

/// Returns the UUID of the caller's leg, who hangs up after `length`.
pub(super) async fn place(
    switch: &SwitchHandle,
    staff: &[Employee],
    call: Call,
    (name, number): (&str, String),
    length: Duration,
) -> Result<Uuid, Error> {
    let mut script = vec![Step::new(length, Act::HangsUp)];
    let (extension, dialed) = match call {
        Call::Direct(extension) => (None, direct_number(extension)),
        Call::Ivr(digit) => {
            script.insert(0, Step::new(Duration::ZERO, Act::WaitsForAnswer));
            script.insert(1, Step::new(LISTENS, Act::Presses(digit.into())));
            (None, MAIN_NUMBER.to_owned())
        }
        Call::Internal(from, to) => (Some(from.to_string()), to.to_string()),
        Call::Outbound(from) => (Some(from.to_string()), number.clone()),
    };
    match staff.iter().find(|one| Some(&one.phone.user) == extension.as_ref()) {
        Some(Employee { phone, .. }) => {
            let call = InboundCall { script, ..InboundCall::new(&phone.user, dialed) };
            switch.call_from(phone.clone(), call).await
        }
        None => {
            let call = InboundCall { script, ..from_customer(name, &number, &dialed) };
            switch.inbound_call(call).await
        }
    }
}
