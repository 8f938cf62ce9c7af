//! Compiled callflows. The switch stores each under the hash of its text, so that a new owner of a
//! call continues the same callflow, whatever has been edited since.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use fipple_base::Error;
use fipple_base::boxed;
use fipple_base::hex::to_hex;
use fipple_callflow::engine::{Account, Compiler, Fields, Program};
use fipple_callflow::{Routing, Selected};
use fipple_cluster::net::Locked;
use fipple_control::calls::SwitchStore;
use fipple_store::documents::database_of;
use ring::digest;

use super::Router;
use crate::accounts::Rejection;

/// How many programs a node keeps in memory: those of the accounts that are in use. Each takes some
/// 10 KB, and the switch has all of them.
const PROGRAMS_KEPT: usize = 1_024;

/// The longest text of a program that the switch stores, in bytes. The largest callflows that
/// people draw have a tenth of it.
const PROGRAM_MAX_BYTES: usize = 256 * 1024;

/// Of how many accounts a node keeps the numbers and patterns in memory, so that a call does not
/// parse all callflows. The same number as for programs.
pub(super) const ROUTINGS_KEPT: usize = 1_024;

/// A program has this many bytes, which is more than a switch stores.
pub(super) struct TooLarge(usize);

impl From<TooLarge> for Error {
    fn from(TooLarge(bytes): TooLarge) -> Self {
        Self::Usage(format!(
            "the callflow is too large: it has {bytes} bytes, and {PROGRAM_MAX_BYTES} is the most"
        ))
    }
}

/// The name of a program on the switch, and the text that is stored there.
pub(super) fn encode(program: &Program) -> Result<(String, String), TooLarge> {
    let text = serde_json::to_vec(program).unwrap_or_default();
    let name = name_of(&text);
    // Base64, because the switch's `hash` command alters quotes and backslashes.
    let text = URL_SAFE_NO_PAD.encode(text);
    if text.len() > PROGRAM_MAX_BYTES {
        return Err(TooLarge(text.len()));
    }
    Ok((name, text))
}

/// The same for the steps of one call. The switch deletes them after it, so they are not shared.
pub(super) fn encode_for(program: &Program, call: &str) -> Result<(String, String), TooLarge> {
    let (hash, text) = encode(program)?;
    Ok((name_of(format!("{hash}{call}").as_bytes()), text))
}

/// A name that nothing else has.
fn name_of(bytes: &[u8]) -> String {
    to_hex(&digest::digest(&digest::SHA256, bytes).as_ref()[..16])
}

/// The programs that this node has used lately.
#[derive(Default)]
pub(super) struct Programs {
    kept: Mutex<Kept>,
}

#[derive(Default)]
struct Kept {
    programs: BTreeMap<String, Arc<Program>>,
    oldest_first: VecDeque<String>,
}

impl Programs {
    /// A program by its name, from memory or from the switch.
    pub(super) async fn load(
        &self,
        name: &str,
        switch: &SwitchStore<'_>,
    ) -> Result<Option<Arc<Program>>, Error> {
        if let Some(program) = self.kept().programs.get(name) {
            return Ok(Some(program.clone()));
        }
        let text = switch.get(name).await?;
        let text = text.and_then(|text| URL_SAFE_NO_PAD.decode(text).ok());
        let program = text.and_then(|text| serde_json::from_slice::<Program>(&text).ok());
        let program = program.map(Arc::new);
        if let Some(program) = &program {
            self.keep(name, program.clone());
        }
        Ok(program)
    }

    pub(super) fn keep(&self, name: &str, program: Arc<Program>) {
        let mut kept = self.kept();
        if kept.programs.insert(name.to_owned(), program).is_none() {
            kept.oldest_first.push_back(name.to_owned());
        }
        if kept.oldest_first.len() > PROGRAMS_KEPT
            && let Some(oldest) = kept.oldest_first.pop_front()
        {
            kept.programs.remove(&oldest);
        }
    }

    fn kept(&self) -> MutexGuard<'_, Kept> {
        self.kept.locked()
    }
}

impl Router {
    /// The callflow of an account that a number selects.
    pub(super) async fn select(
        &self,
        account: &Account,
        number: &str,
        is_trusted: bool,
    ) -> Result<Option<Selected>, Error> {
        Ok(self.routing_of(&account.id, &account.country).await?.select(number, is_trusted))
    }

    /// An account's callflows, with their numbers read as in this country.
    #[boxed]
    pub(super) async fn routing_of(
        &self,
        account: &str,
        place: &str,
    ) -> Result<Arc<Routing>, Error> {
        let read = async { Ok((place.to_owned(), self.routing(account, place).await?)) };
        let (read_for, routing) = self.routings.get(&self.documents, account, read).await?;
        // A call that began before the account moved to another country still has the old one.
        if read_for == place { Ok(routing) } else { self.routing(account, place).await }
    }

    async fn routing(&self, account: &str, place: &str) -> Result<Arc<Routing>, Error> {
        let all = self.documents.without_lost_values(&database_of(account), "callflow").await?;
        Ok(Arc::new(Routing::new(place, all.iter().map(|(id, fields)| (id.as_str(), fields)))))
    }

    /// Compiles a callflow with everything that it leads to.
    pub(super) async fn compile(&self, account: &Account, id: &str) -> Result<Program, Error> {
        let database = database_of(&account.id);
        let entry = self.documents.get(&database, id).await?;
        let entry = entry.ok_or_else(|| Rejection::Unknown(format!("callflow {id:?}")))?;
        self.compile_fields(account, id, &entry.fields()).await
    }

    /// The same for a step that replaces the rest of a callflow.
    pub(super) async fn compile_step(
        &self,
        before: &Program,
        step: Fields,
    ) -> Result<Program, Error> {
        let callflow = [("flow", step.into()), ("patterns", before.patterns.clone().into())];
        let callflow = callflow.into_iter().map(|(name, value)| (name.to_owned(), value));
        self.compile_fields(&before.account, "", &callflow.collect()).await
    }

    /// The same for the fields of a callflow.
    #[boxed]
    pub(super) async fn compile_fields(
        &self,
        account: &Account,
        id: &str,
        fields: &Fields,
    ) -> Result<Program, Error> {
        let database = database_of(&account.id);
        let mut compiler = Compiler::new(account.clone(), id, fields);
        loop {
            let wanted = compiler.wanted();
            if wanted.is_empty() {
                return Ok(compiler.finish());
            }
            for id in wanted {
                if let Some(entry) = self.documents.get(&database, &id).await? {
                    compiler.add(&id, &entry.fields());
                }
            }
        }
    }
}
