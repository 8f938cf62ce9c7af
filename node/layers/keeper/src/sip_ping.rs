//! Pings the switch with SIP OPTIONS.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;

use fipple_base::udp::{Socket, any_source};
use fipple_cluster::net::Host;
use fipple_model::Transport;
use fipple_pbx::carriers::options;
use tokio::time::{Instant, timeout_at};

/// Keeps its socket, so that it also hears late responses: a switch that sends them is only busy.
#[derive(Default)]
pub(super) struct Pinger {
    socket: Option<Socket>,
    sent: u64,
    /// Each missed ping moves on to the next port.
    missed: usize,
}

impl Pinger {
    /// Pings one of the ports. Returns at the deadline, and says whether any ping was answered.
    pub(super) async fn ping(&mut self, host: &Host, ports: &[SocketAddr], until: Instant) -> bool {
        let mut is_answered = false;
        let listening = self.send_and_listen(host, ports, &mut is_answered);
        if let Ok(Err(error)) = timeout_at(until, listening).await {
            tracing::debug!(%error, "cannot ping FreeSWITCH");
            self.socket = None;
        }
        self.missed = self.missed.wrapping_add(usize::from(!is_answered));
        is_answered
    }

    async fn send_and_listen(
        &mut self,
        host: &Host,
        ports: &[SocketAddr],
        is_answered: &mut bool,
    ) -> io::Result<Infallible> {
        let any = any_source(ports);
        let usable: Vec<_> = ports.iter().filter(|it| it.is_ipv4() == any.is_ipv4()).collect();
        let index = self.missed.checked_rem(usable.len()).ok_or(io::ErrorKind::AddrNotAvailable)?;
        let socket = match self.socket.take() {
            Some(socket) if socket.address()?.ip() == any => socket,
            _ => Socket::bind(host, (any, 0).into())?,
        };
        let socket = self.socket.insert(socket);
        self.sent += 1;
        let id = format!("keeper-{}-{}", std::process::id(), self.sent);
        let request = options::request(usable[index], Transport::Udp, &id);
        socket.send(*usable[index], request.as_bytes()).await?;
        loop {
            *is_answered |= options::response(&socket.receive().await?.1).is_some();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn a_late_response_counts_once_and_a_silent_port_is_passed_over() {
        let host = Host::system(&std::env::temp_dir()).unwrap();
        let [silent, busy] =
            [(); 2].map(|()| Socket::bind(&host, (Ipv4Addr::LOCALHOST, 0).into()).unwrap());
        let ports = [&silent, &busy].map(|socket| socket.address().unwrap());
        let mut pinger = Pinger::default();
        let mut ping =
            async || pinger.ping(&host, &ports, Instant::now() + Duration::from_millis(300)).await;
        assert!(!ping().await && !ping().await);
        let (keeper, _) = busy.receive().await.unwrap();
        for _ in 0..2 {
            busy.send(keeper, b"SIP/2.0 200 OK\r\n\r\n").await.unwrap();
        }
        assert!(ping().await);
        assert!(!ping().await);
    }
}
