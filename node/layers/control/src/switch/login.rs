//! Connects to an Event Socket and logs in.

use std::io;
use std::time::Duration;

use fipple_cluster::SwitchTrouble::{Crashed, NotRunning, Refused, Silent, Unusable};
use fipple_cluster::net::{BoxStream, Host};
use fipple_protocol::esl::{Command, Decoder, FrameKind, Secret};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::timeout;

use super::SwitchConfig;
use super::loss::{Cause, Loss};
use super::pace::Pace;

/// How long a switch may take to accept a connection, in milliseconds. TCP retransmits after 1 s,
/// and then waits 2 s more, so a new attempt finds a restarted switch sooner.
pub const SWITCH_CONNECT_TIMEOUT_MS: u64 = 2_000;

/// How long the switch's name may take to resolve. A resolver asks its second server after 5 s.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(7);

/// How long a switch may take from the connection to `+OK accepted`, in milliseconds. It answers at
/// once; one that does not is frozen (`tests/fixtures/freeswitch/README.md`, "A slow reader freezes
/// the switch"). A switch that has been slow gets longer.
pub const SWITCH_LOGIN_TIMEOUT_MS: u64 = 5_000;

/// Connects to the first of the switch's addresses that answers, and logs in. The decoder holds
/// what the switch has said since.
///
/// # Errors
/// What went wrong and what to look at.
pub(super) async fn connect_and_log_in(
    host: &Host,
    config: &SwitchConfig,
    pace: &Pace,
) -> Result<(BoxStream, Decoder), Loss> {
    let mut stream = connect(host, &config.address).await?;
    let mut decoder = Decoder::new();
    let login = log_in(&mut stream, &mut decoder, &config.password);
    let longest = pace.timeout().max(Duration::from_millis(SWITCH_LOGIN_TIMEOUT_MS));
    timeout(longest, login).await.map_err(|_| {
        let detail = format!(
            "connected, but could not log in within {} ms: either this is not an Event Socket, or \
             the switch is frozen",
            longest.as_millis()
        );
        Loss::new(Silent, detail).caused_by(Cause::Frozen)
    })??;
    Ok((stream, decoder))
}

async fn connect(host: &Host, address: &str) -> Result<BoxStream, Loss> {
    let resolved = timeout(RESOLVE_TIMEOUT, host.network.resolve(address)).await;
    let resolved = resolved.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
    let addresses = resolved.map_err(|error| {
        Loss::new(Unusable, format!("the name cannot be resolved: {error}")).caused_by(Cause::Dns)
    })?;
    let mut problem = Loss::new(Unusable, "the name has no address");
    for address in addresses {
        let longest = Duration::from_millis(SWITCH_CONNECT_TIMEOUT_MS);
        match timeout(longest, host.network.connect_tcp(address)).await {
            Ok(Ok(stream)) => return Ok(stream),
            Err(_) => {
                let detail = format!(
                    "no answer within {SWITCH_CONNECT_TIMEOUT_MS} ms: check the address and the \
                     firewalls"
                );
                problem = Loss::new(Silent, detail);
            }
            Ok(Err(error)) => {
                // A refusal shows that the machine is up.
                let refused = error.kind() == io::ErrorKind::ConnectionRefused;
                let detail = format!(
                    "cannot connect to {address}: {error}. Check that FreeSWITCH is running, that \
                     mod_event_socket is loaded, and that its listen-ip is right"
                );
                problem = Loss::new(if refused { NotRunning } else { Silent }, detail);
            }
        }
    }
    Err(problem)
}

/// Answers `auth/request` with the password.
async fn log_in(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    decoder: &mut Decoder,
    password: &str,
) -> Result<(), Loss> {
    let mut sent = false;
    loop {
        while let Some(frame) = decoder.next_frame().map_err(|error| Loss::new(Unusable, error))? {
            match frame.kind() {
                FrameKind::AuthRequest => {}
                FrameKind::CommandReply if sent && frame.is_ok() => return Ok(()),
                FrameKind::CommandReply => {
                    let detail = "wrong password: compare it with event_socket.conf.xml";
                    return Err(Loss::new(Refused, detail));
                }
                FrameKind::RudeRejection => {
                    let detail = "the switch's ACL does not allow this address: see \
                                  apply-inbound-acl in event_socket.conf.xml";
                    return Err(Loss::new(Refused, detail).caused_by(Cause::Acl));
                }
                kind => {
                    let detail = format!("this is not an Event Socket: it began with {kind:?}");
                    return Err(Loss::new(Unusable, detail));
                }
            }
            let mut command = Vec::new();
            Command::Auth { password: Secret(password) }
                .write(&mut command)
                .map_err(|error| Loss::new(Unusable, error))?;
            stream.write_all(&command).await.map_err(lost_at_login)?;
            sent = true;
        }
        let bytes = stream.read(decoder.space()).await.map_err(lost_at_login)?;
        if bytes == 0 {
            return Err(Loss::new(Crashed, "the switch closed the connection during the login"));
        }
        decoder.filled(bytes);
    }
}

fn lost_at_login(error: io::Error) -> Loss {
    Loss::new(Crashed, format!("the connection broke during the login: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The result of a login when the switch sends these bytes.
    async fn answered(recorded: &[u8]) -> Result<(), Loss> {
        let (mut ours, mut theirs) = tokio::io::duplex(4096);
        theirs.write_all(recorded).await.unwrap();
        theirs.shutdown().await.unwrap();
        log_in(&mut ours, &mut Decoder::new(), "ClueCon").await
    }

    #[tokio::test]
    async fn each_refusal_says_what_to_look_at() {
        const OK: &[u8] = include_bytes!(
            "../../../../../tests/fixtures/freeswitch/a_inbound_auth/auth_ok.s2c.bin"
        );
        const BAD: &[u8] = include_bytes!(
            "../../../../../tests/fixtures/freeswitch/a_inbound_auth/auth_bad.s2c.bin"
        );
        const ACL: &[u8] = include_bytes!(
            "../../../../../tests/fixtures/freeswitch/p_shutdown_acl/acl_rude_rejection.s2c.bin"
        );
        answered(OK).await.unwrap();
        for (recorded, trouble, word) in [
            (BAD, Refused, "password"),
            (ACL, Refused, "apply-inbound-acl"),
            (&b""[..], Crashed, "closed"),
            (b"SSH-2.0-OpenSSH\n\n", Unusable, "Content-Type"),
            (b"Content-Type: command/reply\nReply-Text: +OK\n\n", Refused, "password"),
        ] {
            let loss = answered(recorded).await.unwrap_err();
            assert_eq!(loss.trouble, trouble);
            let problem = loss.to_string();
            assert!(problem.contains(word), "{problem}");
            assert!(!problem.contains("ClueCon"), "{problem}");
        }
    }
}
