//! `fipple events`: what happens to calls and phones, as it happens.

use clap::Args;

use super::client::{Client, segment};
use super::lookup::find_account;
use crate::Error;

pub(super) const EXAMPLES: &str = "\
Prints a line of JSON for each event, until you press Ctrl+C.

Examples:
  fipple events
  fipple events --account Office --event channel_answer,channel_destroy
  fipple events --call 4dbb1c2f-...";

/// The arguments of `fipple events`.
#[derive(Args)]
pub(super) struct Options {
    /// Only the calls of this account, by its name or ID
    #[arg(long)]
    account: Option<String>,
    /// Only this call, by the UUID of its first leg
    #[arg(long, value_name = "UUID")]
    call: Option<String>,
    /// Only these events: channel_create, channel_answer, channel_bridge, channel_unbridge,
    /// channel_park, dtmf, channel_destroy, device_registered, device_unregistered, and others that
    /// docs/developer/rest.md lists
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    event: Vec<String>,
    /// Share the events with all programs that name the same group: each event goes to one of them
    #[arg(long)]
    group: Option<String>,
    /// Add the headers of the switch's own events
    #[arg(long)]
    headers: bool,
    /// Start after the event with this `id`. Nodes keep events for a minute
    #[arg(long, value_name = "ID")]
    after: Option<String>,
}

pub(super) async fn listen(client: &Client, wanted: Options) -> Result<(), Error> {
    let mut path = "/v2/events?format=lines".to_owned();
    if let Some(account) = wanted.account {
        let account = find_account(client, &account).await?;
        path += &format!("&account={}", segment(&account.id));
    }
    if let Some(call) = wanted.call {
        path += &format!("&call={}", segment(&call));
    }
    if !wanted.event.is_empty() {
        path += &format!("&event={}", segment(&wanted.event.join(",")));
    }
    if let Some(group) = wanted.group {
        path += &format!("&group={}", segment(&group));
    }
    if wanted.headers {
        path += "&headers=true";
    }
    if let Some(id) = wanted.after {
        path += &format!("&after={}", segment(&id));
    }
    client.download(&path, &mut Lines).await
}

/// Standard output, without the empty lines that keep the connection open.
struct Lines;

impl std::io::Write for Lines {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        let mut output = std::io::stdout().lock();
        if bytes != b"\n" {
            output.write_all(bytes)?;
            output.flush()?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
