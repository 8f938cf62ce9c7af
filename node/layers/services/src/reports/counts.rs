//! How many calls a list has, by their result: in all, and for each hour of today.

use axum::response::{IntoResponse, Response};
use fipple_pbx::history::{History, Query, Tally};
use fipple_rest::console::{CallTotals, CallsToday};
use fipple_store::journal::PAGE_MAX;

use super::legs::Call;
use crate::runtime::accounts::period::Period;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::calls::history::query_of;
use crate::runtime::http::outcome::{Failure, Success};

/// How many pages one request reads. The console asks every minute.
const PAGES_MAX: usize = 10;

/// `GET /v2/accounts/{account_id}/calls/totals`
pub(super) async fn totals(request: AccountRequest) -> Result<Response, Failure> {
    let mut totals = CallTotals::default();
    let query = query_of(&request).await?;
    let is_complete = visit(&request, query, |call, result| {
        totals.calls += 1;
        totals.talk_ms += call.talk_ms;
        *match result {
            Tally::Answered => &mut totals.answered,
            Tally::AnsweredElsewhere => &mut totals.answered_elsewhere,
            Tally::Missed => &mut totals.missed,
            Tally::NotAnswered => &mut totals.not_answered,
            Tally::Callback => &mut totals.callback,
            Tally::Blocked => &mut totals.blocked,
        } += 1;
    })
    .await?;
    Ok(Success::ok(&CallTotals { is_complete, ..totals })?.into_response())
}

/// `GET /v2/accounts/{account_id}/calls/today`
pub(super) async fn today(request: AccountRequest) -> Result<Response, Failure> {
    let period = Period::today(&request).await?;
    let mut query = query_of(&request).await?;
    query.search.since_ms = period.times.start;
    let mut answered = [0; 24];
    let mut unanswered = [0; 24];
    let is_complete = visit(&request, query, |call, result| {
        let started_at_ms = call.legs.first().map_or(0, |caller| caller.started_at_ms);
        let hour = period.local(started_at_ms.max(period.times.start)).hour().unsigned_abs();
        match result {
            Tally::Answered => answered[usize::from(hour)] += 1,
            Tally::Missed | Tally::NotAnswered => unanswered[usize::from(hour)] += 1,
            Tally::AnsweredElsewhere | Tally::Callback | Tally::Blocked => {}
        }
    })
    .await?;
    Ok(Success::ok(&CallsToday { answered, unanswered, is_complete })?.into_response())
}

/// Passes each call of a list to `count`, the latest first. Returns whether those were all.
async fn visit(
    request: &AccountRequest,
    mut query: Query,
    mut count: impl FnMut(&Call, Tally) + Send,
) -> Result<bool, Failure> {
    query.search.limit = PAGE_MAX;
    let mut have_all_answered = true;
    for _ in 0..PAGES_MAX {
        let page = History(&request.state.records).calls(&query).await?;
        let user = query.user.as_deref();
        for call in page.records.iter().filter_map(|call| Call::of(call, user, &query.owners)) {
            if let Some(result) = call.result {
                count(&call, result);
            }
        }
        have_all_answered &= page.unanswered.is_empty();
        let Some(next) = page.next else { return Ok(have_all_answered) };
        query = query.after(next);
    }
    Ok(false)
}
