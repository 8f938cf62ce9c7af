//! `strict` and `dry_run` in a request, and `warnings` in its response.

use axum::extract::{Query, Request};
use axum::middleware::Next;
use axum::response::Response;
use fipple_base::message;
use fipple_pbx::accounts::{Problems, Rejection, Scrutiny};
use fipple_rest::WriteWarning;

use super::outcome::{Failure, Outcome};

/// What a query asks for. `dry-run` and `dryRun` count too: a typo must not cause a write.
pub fn wanted(query: &[(String, String)]) -> Result<Scrutiny, Rejection> {
    let is_on = |wanted: &str| {
        let is_meant = |name: &str| name.replace(['_', '-'], "").eq_ignore_ascii_case(wanted);
        query.iter().filter(|(name, _)| is_meant(name)).try_fold(false, |is_on, (name, value)| {
            let wrong =
                |_| Rejection::Invalid(Problems::one(name, "type", "must be true or false"));
            value.parse().map(|value: bool| is_on || value).map_err(wrong)
        })
    };
    Ok(Scrutiny::new(is_on("strict")?, is_on("dryrun")?))
}

pub fn unsupported(parameter: &str) -> Failure {
    let why = message!("is not supported by this route, so nothing was done");
    Rejection::Invalid(Problems::coded(parameter, "unsupported", why)).into()
}

/// Adds the warnings to a successful response.
pub fn report(scrutiny: &Scrutiny, mut response: Response) -> Response {
    if let Some(Outcome::Success(success)) = response.extensions_mut().get_mut::<Outcome>() {
        for finding in scrutiny.warnings() {
            let message = finding.message.into_part(&mut success.codes);
            let warning = WriteWarning { path: finding.path, rule: finding.rule, message };
            success.fields.warnings.push(warning);
        }
        success.fields.dry_run = scrutiny.is_dry_run.then_some(true);
    }
    response
}

/// The layer for the operator's routes, none of which has a dry run.
pub async fn apply(mut request: Request, next: Next) -> Result<Response, Failure> {
    let query = Query::<Vec<(String, String)>>::try_from_uri(request.uri());
    let scrutiny = wanted(&query.map(|Query(pairs)| pairs).unwrap_or_default())?;
    if scrutiny.is_dry_run {
        return Err(unsupported("dry_run"));
    }
    // A backup comes back as it was, with its faults.
    if scrutiny.is_strict && request.uri().path().starts_with("/v2/restore") {
        return Err(unsupported("strict"));
    }
    request.extensions_mut().insert(scrutiny.clone());
    Ok(report(&scrutiny, next.run(request).await))
}
