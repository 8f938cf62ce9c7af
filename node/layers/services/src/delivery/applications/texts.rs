//! Passes a text message on to an application, and sends its replies.

use fipple_base::external::Problem;
use fipple_base::outages::Kind;
use fipple_callflow::application::{Report, Request};
use fipple_twiml::messaging::{self, Reply, Response};

use super::{Applications, Fetched, REDIRECTS_MAX, response};
use crate::sms::{Draft, Listener};

impl Applications {
    /// The replies have IDs that follow from the request's, so a repeated request sends no more.
    pub(super) async fn pass_on_text(
        &self,
        account: &str,
        id: &str,
        request: &Request,
    ) -> Result<(), Problem> {
        let arrived = Report(&request.fields);
        let cookies = self.sms.cookies(account, [arrived.from(), arrived.to()]).await?;
        let mut request = Request { cookies, ..request.clone() };
        for hop in 0..=REDIRECTS_MAX {
            let id = if hop == 0 { id.to_owned() } else { format!("{id}-{hop}") };
            let fetched = self.insist(account, &id, &request).await?;
            let Response { replies, redirect, warnings } = read(account, &fetched)?;
            for why in warnings {
                let feature = Kind::LeftOut.of(account, &why.value);
                self.web.outbox().outages.note_coded(feature, Some(why));
            }
            request = fetched.request;
            for (index, reply) in replies.into_iter().enumerate() {
                let id = format!("{:x}", md5::compute(format!("{id} {index}")));
                let taken = self.sms.take(&draft(id, &request, reply)).await;
                taken.map_err(|why| Problem::Later(why.to_string().into()))?;
            }
            let Some((url, method)) = redirect else { return Ok(()) };
            request.uri = url;
            method.clone_into(&mut request.http_verb);
        }
        let why = fipple_base::message!("the server redirects more than {0} times", REDIRECTS_MAX);
        Err(Problem::Final(why))
    }
}

/// Applications that do not reply often send just `OK`.
fn read(account: &str, fetched: &Fetched) -> Result<Response, Problem> {
    let text = response::text(fetched.body().map_err(Problem::Final)?);
    if !text.contains("<Response") {
        return Ok(Response::default());
    }
    let url = response::base(&fetched.request);
    let context = response::context(account, &fetched.request, url.as_ref());
    messaging::read(&text, context).map_err(Problem::Final)
}

fn draft(id: String, request: &Request, reply: Reply) -> Draft {
    let arrived = Report(&request.fields);
    let api_key_id = request.api_key_id.clone();
    Draft {
        id,
        account: arrived.account().to_owned(),
        from: reply.from.unwrap_or_else(|| arrived.to().to_owned()),
        to: reply.to.unwrap_or_else(|| arrived.from().to_owned()),
        body: reply.body,
        listener: reply.status_url.map(|url| Listener { url, api_key_id }),
        cookies: Some(request.cookies.clone()),
        ..Draft::default()
    }
}
