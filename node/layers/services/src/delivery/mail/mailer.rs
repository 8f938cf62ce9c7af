//! Sends the emails that documents and notices ask for.

use fipple_base::Error;
use fipple_base::external::Problem;
use fipple_model::{Fields, Mailbox, QueuedEmail};
use fipple_pbx::media::Sounds;
use fipple_store::documents::database_of;
use fipple_store::journal::Entry;
use serde_json::{Value, json};

use super::letter::Letter;
use super::smtp::Server;
use super::{email, recovery};
use crate::runtime::outbox::Outbox;

/// The longest `email_problem` of a mailbox, in characters: room for a few answers of a server.
const PROBLEM_MAX: usize = 1_000;

/// Makes a patch of a document's current fields.
pub(super) type Afterwards = fn(&Fields) -> Option<Value>;

/// The emails about a document.
#[derive(Default)]
pub(super) struct Letters {
    pub(super) letters: Vec<Letter>,
    /// What was meant as a receiver, and is no address.
    pub(super) unreadable: Vec<String>,
    /// The mailbox or fax that shows who did not get the email.
    pub(super) shown_in: Option<String>,
    /// How the document changes when they have been sent.
    pub(super) afterwards: Option<Afterwards>,
}

/// Sends emails.
pub struct Mailer {
    outbox: Outbox,
    sounds: Sounds,
}

impl Mailer {
    pub fn new(outbox: Outbox, sounds: Sounds) -> Self {
        Self { outbox, sounds }
    }

    /// Sends what an entry of the log's queue names.
    pub(crate) async fn send(&self, account: &str, entry: &Entry) -> Result<(), Problem> {
        let queued = QueuedEmail(&entry.content);
        let (database, document) = (database_of(account), queued.document_id());
        // Nobody has set up a server: then nobody expects emails.
        let Some(server) = Server::of_cluster(&self.outbox).await? else { return Ok(()) };
        let place = (&*database, document);
        let letters = if document.is_empty() {
            let letter = Letter::plain(queued.recipient(), queued.subject(), queued.text())?;
            Some(Letters { letters: vec![letter], ..Letters::default() })
        } else if document.starts_with("recovery-") {
            recovery::letters(&self.outbox, place).await?
        } else if document.starts_with("fax-") {
            super::fax::letters(&self.outbox, &self.sounds, place).await?
        } else {
            email::letters(&self.outbox, &self.sounds, place).await?
        };
        let Some(Letters { mut letters, unreadable, shown_in, afterwards }) = letters else {
            return Ok(());
        };
        let mut refusals: Vec<_> =
            unreadable.iter().map(|text| format!("{text}: not an email address")).collect();
        // Receivers that could not be reached last time.
        if let Some(only) = queued.remaining() {
            letters.retain(|letter| only.clone().any(|receiver| receiver == letter.address()));
        }
        let outcomes =
            server.send(&self.outbox.host, &letters, &format!("{account} {}", entry.id)).await;
        let has_arrived = outcomes.iter().any(Result::is_ok);
        let (mut left, mut problem) =
            (Vec::new(), refusals.first().map(|why| Problem::Final(why.as_str().into())));
        for (letter, outcome) in letters.into_iter().zip(outcomes) {
            match outcome {
                Ok(()) => {}
                // One wrong address must not keep the others from getting the message.
                Err(refused @ Problem::Final(_)) => {
                    tracing::warn!(
                        account, document, receiver = letter.address(), problem = %refused,
                        "an email was refused"
                    );
                    refusals.push(format!("{}: {refused}", letter.address()));
                    problem.get_or_insert(refused);
                }
                Err(later) => {
                    left.push(letter.address().to_owned());
                    problem = Some(later);
                }
            }
        }
        let is_complete = left.is_empty() && queued.remaining().is_none();
        if let Some(shown_in) = shown_in.filter(|_| is_complete || !refusals.is_empty()) {
            self.show_refusals(&database, &shown_in, &refusals).await?;
        }
        if has_arrived && !left.is_empty() {
            self.send_rest(entry, left).await?;
        } else if let Some(problem) = problem.filter(|_| !has_arrived) {
            return Err(problem);
        }
        if let Some(change) = afterwards {
            self.outbox.documents.amend(&database, document, &change).await?;
        }
        Ok(())
    }

    /// Sends one email at once, past the queue.
    pub async fn test(&self, to: &str, occasion: &str) -> Result<(), Problem> {
        let missing = || Problem::Final("no mail server is set up".into());
        let server = Server::of_cluster(&self.outbox).await?.ok_or_else(missing)?;
        let text = "Your phone system can send voicemail, faxes and notices to this address.\n";
        let letter = Letter::plain(to, "Test email from fipple", text)?;
        server.send(&self.outbox.host, &[letter], occasion).await.into_iter().collect()
    }

    /// Notes in a mailbox or fax who did not get its email. The same again makes no history.
    async fn show_refusals(
        &self,
        database: &str,
        mailbox: &str,
        refusals: &[String],
    ) -> Result<(), Error> {
        let problem: String = refusals.join("; ").chars().take(PROBLEM_MAX).collect();
        let problem = Some(&*problem).filter(|problem| !problem.is_empty());
        let note = |current: &Fields| {
            let is_new = Mailbox::new(mailbox, current).email_problem() != problem;
            is_new.then(|| json!({ "email_problem": problem }))
        };
        self.outbox.documents.amend(database, mailbox, &note).await.map(drop)
    }

    /// Puts the receivers into the queue again that could not be reached.
    async fn send_rest(&self, entry: &Entry, left: Vec<String>) -> Result<(), Error> {
        let mut rest = entry.clone();
        rest.id = format!("{}-{}", entry.id, left.len());
        rest.at_ms = self.outbox.log.now_ms();
        rest.content.insert("only".to_owned(), json!(left));
        self.outbox.log.send(&[rest]).await
    }
}
