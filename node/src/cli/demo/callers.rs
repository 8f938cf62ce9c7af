//! The emulated people who keep the office busy: customers, and the staff with their phones.

use std::time::Duration;

use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::{Error, InboundCall, SwitchHandle};
use futures_util::future::try_join_all;
use tokio::sync::watch;
use tokio::time::sleep;

use super::nodes::{NodeStatus, running};
use super::office::{Employee, MAIN_NUMBER, Office, direct_number};

const CUSTOMERS: [&str; 7] = [
    "Olivia Grant",
    "Marcus Reed",
    "Elena Petrova",
    "Riverside Couriers",
    "Noah Fischer",
    "Amara Diallo",
    "Kenji Sato",
];

/// How long a customer listens to the IVR before pressing a digit.
const LISTENS: Duration = Duration::from_secs(2);

#[derive(Clone, Copy)]
enum Call {
    /// A customer calls the main number and presses this digit.
    Ivr(char),
    /// A customer calls the DID of this extension.
    Direct(u16),
    /// One extension calls another.
    Internal(u16, u16),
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
    let mut customers = CUSTOMERS.into_iter().zip(141..).cycle();
    loop {
        for ((call, length_s, pause_s), (name, line)) in SCHEDULE.into_iter().zip(&mut customers) {
            let customer = (name, &*format!("+14155550{line}"));
            if let Some((nodes, account)) = &account
                && let Some(node) = running(nodes).first()
                && matches!(Office::has_application(&node.client, account).await, Ok(false))
            {
                // The visitor can change the office, so a call that it refuses is no fault.
                let _refused = place(&switch, &staff, call, customer, length_s).await;
            }
            sleep(Duration::from_secs(pause_s)).await;
        }
        if register(&switch, &staff).await.is_err() {
            return;
        }
    }
}

async fn place(
    switch: &SwitchHandle,
    staff: &[Employee],
    call: Call,
    (name, number): (&str, &str),
    length_s: u64,
) -> Result<(), Error> {
    let mut script = vec![Step::new(Duration::from_secs(length_s), Act::HangsUp)];
    let dialed = match call {
        Call::Direct(extension) => direct_number(extension),
        Call::Ivr(digit) => {
            script.insert(0, Step::new(Duration::ZERO, Act::WaitsForAnswer));
            script.insert(1, Step::new(LISTENS, Act::Presses(digit.into())));
            MAIN_NUMBER.to_owned()
        }
        Call::Internal(from, to) => {
            let call = InboundCall { script, ..InboundCall::new(from.to_string(), to.to_string()) };
            if let Some(caller) = staff.iter().find(|one| one.phone.user == call.caller_id_number) {
                switch.call_from(caller.phone.clone(), call).await?;
            }
            return Ok(());
        }
    };
    let call = InboundCall { script, ..from_customer(name, number, &dialed) };
    switch.inbound_call(call).await.map(drop)
}
