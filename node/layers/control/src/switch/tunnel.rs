//! An Event Socket connection through a keeper, at both ends.
//!
//! The node sends one byte, which names the service. The keeper logs in for it, so the password
//! stays on the switch's machine, and replies with one byte. From then on it copies, and
//! compresses what the switch sends.

use std::io;
use std::time::Duration;

use fipple_cluster::SwitchTrouble::{NotRunning, Silent, Unusable};
use fipple_cluster::keeper::{Decompressed, KeeperLink, copy_compressed};
use fipple_cluster::net::{BoxStream, Host};
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy, join, split};
use tokio::time::timeout;

use super::SwitchConfig;
use super::login::{SWITCH_CONNECT_TIMEOUT_MS, SWITCH_LOGIN_TIMEOUT_MS, connect_and_log_in};
use super::loss::Loss;
use super::pace::Pace;

const EVENT_SOCKET: u8 = 1;

/// The keeper's replies.
const LOGGED_IN: u8 = 0;
const NOT_RUNNING: u8 = 1;
const FAILED: u8 = 2;

const OPEN_TIMEOUT: Duration =
    Duration::from_millis(SWITCH_CONNECT_TIMEOUT_MS + SWITCH_LOGIN_TIMEOUT_MS);

/// The node's end: a connection that is logged in.
pub(super) async fn open(keeper: &KeeperLink) -> Result<BoxStream, Loss> {
    let opening = async {
        let mut stream = keeper.tunnel().await?;
        stream.write_u8(EVENT_SOCKET).await?;
        let (reply, (events, commands)) = (stream.read_u8().await?, split(stream));
        io::Result::Ok((reply, join(Decompressed::new(events)?, commands)))
    };
    match timeout(OPEN_TIMEOUT, opening).await {
        Ok(Ok((LOGGED_IN, stream))) => Ok(Box::new(stream)),
        Ok(Ok((NOT_RUNNING, _))) => Err(Loss::new(NotRunning, "its keeper is starting it")),
        Ok(Ok(_)) => Err(Loss::new(Unusable, "its keeper cannot log in: see that machine's log")),
        Ok(Err(_)) | Err(_) => Err(Loss::new(Silent, "its keeper does not respond")),
    }
}

/// The keeper's end: connects a member's tunnel to the switch, until either side closes.
pub async fn serve(host: Host, switch: SwitchConfig, node: BoxStream) {
    if let Err(error) = relay(&host, &switch, node).await {
        tracing::debug!(%error, "a tunnel to the switch has failed");
    }
}

async fn relay(host: &Host, switch: &SwitchConfig, mut node: BoxStream) -> io::Result<()> {
    if node.read_u8().await? != EVENT_SOCKET {
        return node.write_u8(FAILED).await;
    }
    // The switch says nothing more before the first command, so the decoder is empty.
    let (switch, _) = match connect_and_log_in(host, switch, &Pace::default()).await {
        Ok(connection) => connection,
        Err(loss) if loss.trouble == NotRunning => return node.write_u8(NOT_RUNNING).await,
        Err(loss) => {
            tracing::warn!("cannot connect a standby node to the switch: {loss}");
            return node.write_u8(FAILED).await;
        }
    };
    node.write_u8(LOGGED_IN).await?;
    let ((mut commands, to_node), (events, mut to_switch)) = (split(node), split(switch));
    tokio::select! {
        biased;
        copied = copy(&mut commands, &mut to_switch) => copied.map(drop),
        copied = copy_compressed(events, to_node) => copied,
    }
}
