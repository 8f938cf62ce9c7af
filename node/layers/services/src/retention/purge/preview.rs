//! Finds what an order would erase.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_crdt::limits::MAX_PAGE_ROWS;
use fipple_model::Document;
use fipple_pbx::ancestors::Chains;
use fipple_pbx::records::{Record, words};
use fipple_rest::account::{ErasurePreview, KeptSetting};
use fipple_store::documents::{PAYMENT_DOCUMENT, TYPE_INDEX, database_of};
use fipple_store::journal::{Entry, Kind, Search, Sieve};
use fipple_store::retention::{Category, Media, Order, Rules, Subject};

use super::Purge;

/// How many pages of each kind are counted, which takes a few seconds.
const PAGES_MAX: usize = 20;

/// How many charges an order names for prepaid ancestors: half of what fits into a document.
const CHARGES_MAX: usize = 3_000;

/// The last digits that all spellings of a number share.
const SHARED_DIGITS: usize = 6;

impl Purge {
    /// Also adds to the order the calls in which `number` was withheld, or a parent has paid.
    pub async fn preview(&self, order: &mut Order, number: &str) -> Result<ErasurePreview, Error> {
        let rules = Rules::of([(String::new(), order.clone())].into());
        let account = Some(order.account.clone()).filter(|account| !account.is_empty());
        let digits: String = number.chars().filter(char::is_ascii_digit).collect();
        let terms = words::typed(&digits[digits.len().saturating_sub(SHARED_DIGITS)..]);
        let all = || Search::all(account.clone());
        let of_kind = |kind: Kind| Search { kind: Some(kind.name().to_owned()), ..all() };
        let (mut preview, mut calls) = (ErasurePreview::default(), BTreeSet::new());
        let mut charges = BTreeSet::new();
        for (category, mut search) in [
            (Category::Cdrs, Search { terms, ..all() }),
            (Category::Ledger, of_kind(Kind::Booking)),
            (Category::Texts, of_kind(Kind::Sms)),
        ] {
            for pages in 1..=PAGES_MAX {
                let page = self.log.page(search.clone()).await?;
                for line in page.lines {
                    if rules.sift(line.clone()).as_ref() != Some(&line) {
                        *preview.counts.entry(category.name().to_owned()).or_default() += 1;
                        if let Some(record) = Record::read(&line) {
                            charges.extend((!record.seller.is_empty()).then_some(record.uuid));
                            calls.insert(record.call);
                        } else if let Ok(entry) = serde_json::from_str::<Entry>(&line) {
                            charges.insert(entry.id);
                        }
                    }
                }
                preview.is_partial |= !page.unanswered.is_empty() || pages == PAGES_MAX;
                let Some(next) = page.next else { break };
                search.before = next;
            }
        }
        calls.remove("");
        if let (Some(account), Subject::Caller(caller)) = (&account, &mut order.subject) {
            for ancestor in Chains::new(self.documents.clone()).ancestors(account).await? {
                let database = database_of(&ancestor);
                let paid = self.documents.find(&database, TYPE_INDEX, "payment", None, 1).await?;
                if !paid.is_empty() || !self.documents.keeps_whole(&database) {
                    caller.payers.insert(ancestor);
                    caller.charges = charges.iter().take(CHARGES_MAX).cloned().collect();
                }
            }
        }
        preview.is_partial |= account.is_none() && !self.documents.keeps_everything();
        let accounts = match account {
            Some(account) => vec![account],
            None => self.documents.stored_accounts().await?,
        };
        for account in accounts {
            let withheld = self.count_documents(&rules, &account, &calls, &mut preview).await?;
            if let Subject::Caller(caller) = &mut order.subject {
                caller.calls.extend(withheld);
            }
        }
        Ok(preview)
    }

    /// Returns those of `calls` that have media without the number.
    async fn count_documents(
        &self,
        rules: &Rules,
        account: &str,
        calls: &BTreeSet<String>,
        preview: &mut ErasurePreview,
    ) -> Result<Vec<String>, Error> {
        let (database, mut after, mut withheld) = (database_of(account), None, Vec::new());
        while self.documents.check_kept(&database).is_ok() {
            let page = self.documents.list(&database, after, MAX_PAGE_ROWS).await?;
            let Some(last) = page.last() else { break };
            after = Some(last.document.clone());
            for entry in page {
                let fields = entry.fields();
                let (media, is_erased) =
                    (Media::read(&fields), rules.erases_document(&database, &fields));
                let kind = Document(&fields).kind().to_owned();
                if let Some(category) = media.category()
                    && (is_erased || calls.contains(&media.call))
                {
                    *preview.counts.entry(category.name().to_owned()).or_default() += 1;
                    withheld.extend((!is_erased).then_some(media.call));
                } else if is_erased {
                    preview.documents += 1;
                } else if !entry.document.starts_with(PAYMENT_DOCUMENT)
                    && rules.mentions(account, 0, fields.into())
                {
                    let (account_id, id) = (account.to_owned(), entry.document);
                    preview.settings.push(KeptSetting { account_id, id, kind });
                }
            }
        }
        Ok(withheld)
    }
}
