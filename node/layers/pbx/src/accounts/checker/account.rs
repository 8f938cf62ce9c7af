//! Checks a write against the account's other documents.

use std::collections::BTreeSet;

use fipple_base::{Error, message};
use fipple_callflow::engine::{Account, Compiler, program_finding};
use fipple_callflow::schema::check::{ADVISED_MAX, FINDINGS_MAX};
use fipple_callflow::schema::{Finding, advice, references};
use fipple_crdt::Edit;
use fipple_model::{Callflow, Cycle, Document, Fields, SpeechService, TimeRule, no_fields};
use fipple_store::documents::{
    ACCOUNT_DATABASE, CLUSTER_DATABASE, SPEECH_SERVICE, database_of, redacted,
};

use super::call_rules::is_side_effect;
use super::speech::service_findings;
use super::{Scrutiny, findings, validate};
use crate::accounts::reviews::Named;
use crate::accounts::types::{CALLFLOW, SERVICE_FIELDS, SPEECH, TYPES, Type};
use crate::accounts::{Accounts, PRIVATE, Place, Rejection, is_id};

/// What a client has sent that is not stored.
pub fn discarded(sent: &Fields, id: &str) -> Vec<Finding> {
    let set = sent.iter().filter(|(_, value)| !value.is_null() && **value != "");
    let lost =
        set.filter(|(name, value)| name.starts_with(PRIVATE) || *name == "id" && **value != id);
    let why = message!("is ignored, because the node sets it");
    lost.take(FINDINGS_MAX).map(|(name, _)| Finding::new(name, "discarded", why.clone())).collect()
}

/// A weekly or monthly rule that names no day.
fn dayless(rule: TimeRule<'_>) -> Option<Finding> {
    let path = match rule.cycle()? {
        Cycle::Weekly if rule.interval() == 1 => "wdays",
        Cycle::Monthly if rule.days().is_blank() && rule.start_date().is_none() => "days",
        _ => return None,
    };
    let why = message!("choose at least one day: without any, the rule applies every day");
    rule.weekdays().is_blank().then(|| Finding::new(path, "required", why))
}

impl Accounts {
    /// All faults that a document would have in this place.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn findings(&self, place: Place<'_>, fields: &Fields) -> Result<Vec<Finding>, Error> {
        let mut found = self.own_findings(place, fields).await?;
        if self.documents().keeps_whole(&database_of(place.account)) {
            let of_calls = Box::pin(self.call_finding(place, fields)).await?;
            let mut new = Box::pin(self.rule_findings(place, fields)).await?;
            new.extend(of_calls);
            new.retain(|new| !found.iter().any(|it| it.path == new.path || it.rule == "loop"));
            found.extend(new);
        }
        Ok(found)
    }

    /// Without following calls, for which an import may not have brought all routes yet.
    pub(super) async fn own_findings(
        &self,
        place: Place<'_>,
        fields: &Fields,
    ) -> Result<Vec<Finding>, Error> {
        let (mut found, is_callflow) =
            (findings(place.kind.fields, fields), place.kind.name == CALLFLOW);
        if place.kind.name == "temporal_rule" {
            found.extend(dayless(TimeRule(fields)));
        }
        if place.kind.name == SPEECH {
            found.extend(service_findings(fields));
        }
        let mut named = references(place.kind.fields, fields);
        // The document itself may not be stored yet.
        named.retain(|it| match it.target.kinds() {
            [] => !(is_callflow && Callflow(fields).has_number(&it.value)),
            kinds => !(it.value == place.id && kinds.contains(&place.kind.name)),
        });
        let dangling = self.dangling(place.account, named).await?.into_iter().take(FINDINGS_MAX);
        found.extend(dangling.map(|(it, why)| Finding {
            cause: it.value.clone(),
            ..Finding::new(&it.path(), "dangling", why)
        }));
        if is_callflow && self.documents().keeps_whole(&database_of(place.account)) {
            found.extend(self.callflow_findings(place, fields).await?);
        }
        Ok(found)
    }

    async fn callflow_findings(
        &self,
        place: Place<'_>,
        fields: &Fields,
    ) -> Result<Vec<Finding>, Error> {
        let database = database_of(place.account);
        let mut compiler = Compiler::new(Account::default(), place.id, fields);
        while let Some(wanted) = Some(compiler.wanted()).filter(|ids| !ids.is_empty()) {
            for id in wanted {
                if is_id(&id)
                    && let Some(entry) = self.documents().get(&database, &id).await?
                {
                    compiler.add(&id, &entry.fields());
                }
            }
        }
        let account = self.account(place.account).await?.map(|entry| entry.fields());
        let country = crate::emergency_numbers::country(&account.unwrap_or_default());
        let patterns = Callflow(fields).patterns().take(ADVISED_MAX).enumerate();
        let national = patterns.filter_map(|(index, pattern)| {
            let why = advice::national_pattern(pattern, &country)?;
            Some(Finding::new(&format!("patterns.{index}"), "unusable", why))
        });
        Ok(national.chain(program_finding(&compiler.finish())).collect())
    }

    /// Warns of a document's faults, and of those that were `found` in the request.
    pub(in crate::accounts) async fn judge_write(
        &self,
        scrutiny: &Scrutiny,
        place: Place<'_>,
        (before, after): (Option<&Fields>, &Fields),
        mut found: Vec<Finding>,
    ) -> Result<(), Error> {
        if !scrutiny.is_wanted() {
            return Ok(());
        }
        found.extend(Box::pin(self.findings(place, after)).await?);
        found.retain(|it| it.rule != "dangling" || !scrutiny.rehearsed().has(&it.cause));
        let written = (place.account, place.kind.name);
        found.extend(
            Box::pin(self.speech().findings(written, before.unwrap_or(no_fields()), after)).await,
        );
        let mut had = match before.filter(|_| scrutiny.is_strict && !found.is_empty()) {
            Some(before) => Box::pin(self.findings(place, before)).await?,
            None => Vec::new(),
        };
        let before = before.unwrap_or(no_fields());
        had.extend(found.iter().filter(|it| is_side_effect(it, before, after)).cloned());
        Ok(scrutiny.judge(found, &had)?)
    }

    /// Warns if a document that is about to be deleted is in use.
    ///
    /// # Errors
    /// As for [`Scrutiny::judge`], or if the disk cannot be read.
    pub async fn judge_deletion(&self, scrutiny: &Scrutiny, place: Place<'_>) -> Result<(), Error> {
        self.judge_deletions(scrutiny, place.account, place.kind, &[place.id.to_owned()]).await
    }

    /// The same for several, with one warning for all.
    ///
    /// # Errors
    /// As for [`Self::judge_deletion`].
    pub async fn judge_deletions(
        &self,
        scrutiny: &Scrutiny,
        account: &str,
        kind: &'static Type,
        ids: &[String],
    ) -> Result<(), Error> {
        let users = Box::pin(self.used_by_any(account, kind, ids)).await?;
        let mut names = Named::default();
        for name in users.into_iter().map(|it| it.name).collect::<BTreeSet<_>>() {
            names.add(|| name);
        }
        let found = Finding::new("id", "in_use", message!("is used by {0}", names.message()));
        let mut found = Vec::from_iter((names.count > 0).then_some(found));
        let lost = Box::pin(self.lost_calls(account, kind, ids)).await?;
        found.extend(lost.into_iter().map(|why| Finding::new("id", "in_use", why)));
        Ok(scrutiny.judge(found, &[])?)
    }

    /// Judges what the operator writes straight into a database. There, errors only warn too.
    ///
    /// # Errors
    /// As for [`Scrutiny::judge`], or if the disk cannot be read.
    pub async fn judge_edit(
        &self,
        scrutiny: &Scrutiny,
        (database, id): (&str, &str),
        edit: &Edit,
    ) -> Result<(), Error> {
        if (database, id) == (CLUSTER_DATABASE, SPEECH_SERVICE) {
            return self.judge_speech_service(scrutiny, edit).await;
        }
        let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else { return Ok(()) };
        let before = self.documents().get(database, id).await.ok().flatten();
        let before = before.map(|entry| entry.fields()).unwrap_or_default();
        let after = edit.target(&before);
        self.check_transcription_format(id, [&before, after.as_ref().unwrap_or(&before)])?;
        let kind = Document(after.as_ref().unwrap_or(&before)).kind();
        let Some(kind) = TYPES.iter().find(|it| it.name == kind) else { return Ok(()) };
        let (place, before) =
            (Place { account, kind, id }, (!before.is_empty()).then_some(&before));
        let judged = match &after {
            Some(after) => self.judge_write(scrutiny, place, (before, after), Vec::new()).await,
            None => self.judge_deletion(scrutiny, place).await,
        };
        // This is how a damaged account gets repaired.
        if scrutiny.is_strict { judged } else { Ok(()) }
    }

    /// No release has accepted errors in the cluster's speech service, so they refuse the write.
    async fn judge_speech_service(&self, scrutiny: &Scrutiny, edit: &Edit) -> Result<(), Error> {
        let before = self.documents().get(CLUSTER_DATABASE, SPEECH_SERVICE).await?;
        let before = before.map(|entry| entry.fields()).unwrap_or_default();
        let Some(after) = edit.target(&before) else { return Ok(()) };
        if before.is_empty() {
            self.check_format(fipple_cluster::SPEECH_FORMAT, "url")?;
        }
        self.check_transcription_format(SPEECH_SERVICE, [&before, &after])?;
        let shown = after.iter().map(|(name, value)| (name.clone(), redacted(value.clone())));
        let mut problems = validate(&SERVICE_FIELDS, &shown.collect());
        if SpeechService(&after).transcriber().is_none() {
            problems.add_coded("url", "required", "this field is required".into(), None);
        }
        if let Some(problems) = problems.or_none() {
            return Err(Rejection::Invalid(problems).into());
        }
        let found = [findings(&SERVICE_FIELDS, &after), service_findings(&after)].concat();
        Ok(scrutiny.judge(found, &[])?)
    }
}
