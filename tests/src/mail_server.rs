//! An SMTP server on loopback that keeps what it gets. It refuses the user `unknown`.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, PoisonError};

use mailin::{Action, Handler, Response, SessionBuilder, response};

/// A mail server, and the emails that it has received.
#[derive(Clone)]
pub struct MailServer {
    /// Where it listens.
    pub address: SocketAddr,
    received: Arc<Mutex<Vec<String>>>,
}

/// One email that arrives.
struct Arriving(Arc<Mutex<Vec<String>>>, Vec<u8>);

impl Handler for Arriving {
    fn rcpt(&mut self, to: &str) -> Response {
        if to.starts_with("unknown@") { response::NO_MAILBOX } else { response::OK }
    }

    fn data(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.1.extend_from_slice(bytes);
        Ok(())
    }

    fn data_end(&mut self) -> Response {
        let email = String::from_utf8_lossy(&std::mem::take(&mut self.1)).into_owned();
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(email);
        response::OK
    }
}

impl MailServer {
    /// Starts a server, which runs as long as the test.
    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
        let address = listener.local_addr().expect("it has an address");
        let server = Self { address, received: Arc::default() };
        let received = server.received.clone();
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                // The node tries again if the connection breaks.
                let _ = serve(client, received.clone());
            }
        });
        server
    }

    /// The emails so far, with their headers.
    pub fn received(&self) -> Vec<String> {
        self.received.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

fn serve(client: TcpStream, received: Arc<Mutex<Vec<String>>>) -> io::Result<()> {
    let mut client = BufReader::new(client);
    let handler = Arriving(received, Vec::new());
    let builder = SessionBuilder::new("mail.example");
    let mut session = builder.build(IpAddr::V4(Ipv4Addr::LOCALHOST), handler);
    session.greeting().write_to(client.get_mut())?;
    let mut line = Vec::new();
    while client.read_until(b'\n', &mut line)? > 0 {
        let response = session.process(&line);
        line.clear();
        match response.action {
            Action::NoReply => {}
            Action::Close => return response.write_to(client.get_mut()),
            _ => response.write_to(client.get_mut())?,
        }
        client.get_mut().flush()?;
    }
    Ok(())
}
