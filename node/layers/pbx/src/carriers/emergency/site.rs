//! A switch's own emergency settings: see `deploy/freeswitch/site.xml`.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_callflow::pattern;
use fipple_control::calls::{Calls, SwitchStore};
use fipple_control::switch::{EMERGENCY_GATEWAYS, GatewayState, states_of_gateways};
use fipple_protocol::inert;
use fipple_protocol::peer::Refusal;
use tokio::time::timeout;

use super::HAS_FILES;
use crate::carriers::state::GATEWAYS;

/// How long a switch may take for its replies. They normally take milliseconds.
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// The global variables with its emergency numbers, and with its carrier's test number.
const NUMBERS: &str = "fipple_emergency_numbers";
const TEST_NUMBER: &str = "fipple_emergency_test_number";

/// What a switch says about emergency calls.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Site {
    /// Its emergency gateways in order. Empty on a switch without phones.
    pub(crate) gateways: Vec<String>,
    /// A regular expression, such as `911|112`.
    pub(crate) numbers: String,
    pub test_number: Option<String>,
    /// The states of all its gateways.
    pub states: BTreeMap<String, GatewayState>,
    /// False with an earlier release's dialplan or attached node: only bare gateways are dialed.
    pub(crate) has_files: bool,
}

impl Site {
    /// None if the switch does not reply in time.
    pub async fn ask(calls: &Calls, switch: &str) -> Option<Self> {
        let asked = calls.on_control_thread(Self::read(calls.clone(), switch.to_owned()));
        timeout(REPLY_TIMEOUT, asked).await.ok().flatten()
    }

    async fn read(calls: Calls, switch: String) -> Option<Self> {
        let [first, second] = EMERGENCY_GATEWAYS;
        let mut values = Vec::new();
        for name in [first, second, NUMBERS, TEST_NUMBER, HAS_FILES] {
            let reply = calls.ask_switch(&switch, inert!("global_getvar {}", name)).await.ok()?;
            let value = Some(reply.trim()).filter(|it| !it.is_empty() && !it.starts_with('-'));
            values.push(value.map(str::to_owned));
        }
        let [first, second, numbers, test_number, files]: [_; 5] = values.try_into().ok()?;
        Some(Self {
            gateways: first.into_iter().chain(second).collect(),
            numbers: numbers.unwrap_or_default(),
            test_number,
            states: states_of_gateways(&calls.ask_switch(&switch, GATEWAYS).await.ok()?),
            has_files: files.is_some(),
        })
    }

    /// [`Self::takes`] for the switch of a call.
    pub(crate) async fn intercepts(
        switch: &SwitchStore<'_>,
        number: &str,
    ) -> Result<bool, Refusal> {
        let numbers = switch.global(NUMBERS).await?;
        let test_number = Some(switch.global(TEST_NUMBER).await?);
        Ok(!number.is_empty() && Self { numbers, test_number, ..Self::default() }.takes(number))
    }

    /// Whether every phone's calls to this number take the emergency path.
    pub fn takes(&self, number: &str) -> bool {
        self.test_number.as_deref() == Some(number)
            || pattern(&format!("^(?:{})$", self.numbers)).is_some_and(|it| it.is_match(number))
    }
}
