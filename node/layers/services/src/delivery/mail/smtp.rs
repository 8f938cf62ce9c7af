//! The SMTP server that takes emails. A document in the database `cluster` names it.

use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use std::{fmt, io};

use fipple_base::external::{self, Problem, encrypt};
use fipple_base::message;
use fipple_cluster::net::{BoxStream, Host};
use fipple_model::MailServer;
use fipple_store::documents::{CLUSTER_DATABASE, MAIL_SERVER};
use lettre::Message;
use lettre::message::Mailbox;
use lettre::transport::smtp::Error as SmtpError;
use lettre::transport::smtp::authentication::{Credentials, Mechanism};
use lettre::transport::smtp::client::{AsyncSmtpConnection, AsyncTokioStream, TlsParameters};
use lettre::transport::smtp::commands::{Data, Mail, Rcpt};
use lettre::transport::smtp::extension::{ClientId, MailBodyParameter, MailParameter};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::timeout;

use super::letter::Letter;
use crate::runtime::outbox::Outbox;

/// How long a server may take for one email.
const SEND_TIMEOUT: Duration = Duration::from_secs(120);

/// How long it may take to say goodbye.
const QUIT_TIMEOUT: Duration = Duration::from_secs(5);

/// Words with which servers refuse a recipient or a text because of who sends it.
const ABOUT_THE_SENDER: [&str; 4] = ["authenticat", "relay", "sendas", "sender"];

/// The operator can correct a login or a sender, so the email waits.
fn later(error: SmtpError) -> Problem {
    Problem::Later(message!("the SMTP server: {0}", error))
}

/// The same from RCPT TO on, where only this one email may be at fault.
fn about_email(error: SmtpError) -> Problem {
    let words = error.to_string().to_lowercase();
    if error.is_permanent() && !ABOUT_THE_SENDER.iter().any(|word| words.contains(word)) {
        return Problem::Final(later(error).message());
    }
    later(error)
}

/// How a connection is encrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encryption {
    /// After a command of the client, as on port 587.
    StartTls,
    /// From the beginning, as on port 465.
    Tls,
    None,
}

/// The settings in the document `email`.
#[derive(Debug)]
pub(super) struct Server {
    /// With its port.
    address: String,
    encryption: Encryption,
    credentials: Option<Credentials>,
    sender: Mailbox,
}

impl Server {
    fn read(settings: MailServer<'_>, password: Option<&str>) -> Result<Self, Problem> {
        let wrong = |what: &str| {
            Problem::Later(message!(
                "the document `email` in `cluster`: {0}",
                message::Message::from(what)
            ))
        };
        let Some(server) = settings.server() else {
            return Err(wrong("`server` must be a name and a port, such as smtp.example.com:587"));
        };
        let address =
            if server.contains(':') { server.to_owned() } else { format!("{server}:587") };
        let encryption = match settings.encryption() {
            "" if address.ends_with(":465") => Encryption::Tls,
            "" | "starttls" => Encryption::StartTls,
            "tls" => Encryption::Tls,
            "none" => Encryption::None,
            _ => return Err(wrong("`encryption` must be starttls, tls or none")),
        };
        let sender = settings.sender().parse();
        let sender = sender.map_err(|_| wrong("`from` must be the email address of the sender"))?;
        let credentials = settings
            .username()
            .map(|name| Credentials::new(name.to_owned(), password.unwrap_or_default().to_owned()));
        Ok(Self { address, encryption, credentials, sender })
    }

    /// The server that the operator has set up, if there is one.
    pub(super) async fn of_cluster(outbox: &Outbox) -> Result<Option<Self>, Problem> {
        let Some(settings) = outbox.fields(CLUSTER_DATABASE, MAIL_SERVER).await? else {
            return Ok(None);
        };
        let settings = MailServer(&settings);
        let password = outbox.secret(CLUSTER_DATABASE, settings.password()).await?;
        Self::read(settings, password.as_deref()).map(Some)
    }

    /// Hands emails to the server, over one connection if none is refused. Returns what became of
    /// each.
    pub(super) async fn send(
        &self,
        host: &Host,
        letters: &[Letter],
        occasion: &str,
    ) -> Vec<Result<(), Problem>> {
        let (mut connection, mut outcomes) = (None, Vec::new());
        for letter in letters {
            let sending = async {
                let mut open = match connection.take() {
                    Some(open) => open,
                    None => connect(host, self).await?,
                };
                submit(&mut open, &letter.message(&self.sender, occasion)?).await?;
                connection = Some(open);
                Ok(())
            };
            let outcome = timeout(SEND_TIMEOUT, sending).await;
            outcomes.push(outcome.unwrap_or(Err(Problem::TimedOut)));
        }
        if let Some(mut connection) = connection {
            // The server has the emails, whatever becomes of the connection.
            let _ = timeout(QUIT_TIMEOUT, connection.quit()).await;
        }
        outcomes
    }

    fn name(&self) -> &str {
        self.address.rsplit_once(':').map_or("", |(name, _)| name)
    }
}

/// Connects to the server, and logs in.
async fn connect(host: &Host, server: &Server) -> Result<AsyncSmtpConnection, Problem> {
    let (mut stream, address) = external::connect(&*host.network, &server.address).await?;
    if server.encryption == Encryption::Tls {
        stream = encrypt(stream, server.name()).await?;
    }
    // The domain of the sender: the machine may have no name of its own.
    let own_name = ClientId::Domain(server.sender.email.domain().to_owned());
    let stream = Box::new(Connected(stream, address));
    let mut connection =
        AsyncSmtpConnection::connect_with_transport(stream, &own_name).await.map_err(later)?;
    if server.encryption == Encryption::StartTls {
        if !connection.can_starttls() {
            let advice = "the SMTP server offers no STARTTLS: set `encryption` to none if you \
                          trust the network";
            return Err(Problem::Later(advice.into()));
        }
        let parameters = TlsParameters::new_rustls(server.name().to_owned()).map_err(later)?;
        connection.starttls(parameters, &own_name).await.map_err(later)?;
    }
    if let Some(credentials) = &server.credentials {
        connection.auth(&[Mechanism::Plain, Mechanism::Login], credentials).await.map_err(later)?;
    }
    Ok(connection)
}

/// Sends command by command, because it matters which one is refused.
async fn submit(connection: &mut AsyncSmtpConnection, message: &Message) -> Result<(), Problem> {
    let (envelope, bytes) = (message.envelope(), message.formatted());
    // Only addresses can have other bytes than ASCII: everything else is encoded.
    let options = match bytes.is_ascii() {
        true => Vec::new(),
        false => {
            vec![MailParameter::SmtpUtfEight, MailParameter::Body(MailBodyParameter::EightBitMime)]
        }
    };
    let sender = connection.command(Mail::new(envelope.from().cloned(), options)).await;
    sender.map_err(|error| if bytes.is_ascii() { later(error) } else { about_email(error) })?;
    for to in envelope.to() {
        connection.command(Rcpt::new(to.clone(), Vec::new())).await.map_err(about_email)?;
    }
    connection.command(Data).await.map_err(about_email)?;
    connection.message(&bytes).await.map(drop).map_err(about_email)
}

/// A connection to the server at this address.
struct Connected(BoxStream, SocketAddr);

impl fmt::Debug for Connected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.1.fmt(f)
    }
}

impl AsyncTokioStream for Connected {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.1)
    }
}

impl AsyncRead for Connected {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl AsyncWrite for Connected {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}
