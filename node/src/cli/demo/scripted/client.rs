//! The command's side of a scripted call: it sends the script to a demo, and prints the transcript.

use std::time::Duration;

use fipple_api::TOKEN_HEADER;
use fipple_base::http_client::{Body, ResponseBody, send_once};
use fipple_cluster::net::Host;
use hyper::header::{CONTENT_TYPE, HOST};
use hyper::{Method, Request};
use serde_json::json;
use tokio::time::timeout;

use super::application::Application;
use super::arguments::Plan;
use super::script::Role;
use super::stage::{SANDBOX_PATH, SCRIPTS_PATH};
use super::transcript::{Kind, Line, Outcome, Report};
use crate::Error;
use crate::cli::demo::sandbox::{Access, DEMO_VARIABLE, Sandbox};
use crate::cli::terminal::client::CLIENT_CONNECT_TIMEOUT;
use crate::cli::terminal::output::{print, print_json};

/// The longest response or report. A text has 1,000 characters, and a URL 2,048.
const REPORT_MAX_BYTES: usize = 64 * 1024;

/// What the demo may take beyond the script's timeout: for the DID, a restart and the timeline.
const OVERTIME: Duration = Duration::from_secs(120);

/// Plays the script at this demo. With `json`, the lines go to standard error as they happen.
///
/// # Errors
/// If the application has failed, or the script could not finish.
pub(in crate::cli::demo) async fn run(plan: &Plan, demo: &Access, json: bool) -> Result<(), Error> {
    let host = Host::without_data().map_err(Error::io("open the network"))?;
    let mut session = Session { host, plan, demo, json, application: None, lines: Vec::new() };
    let outcome = session.play().await;
    if let Some(application) = session.application {
        application.stop().await;
    }
    let Outcome { call_id, cause, error } =
        outcome.unwrap_or_else(|it| Outcome { error: Some(it.to_string()), ..Outcome::default() });
    if json {
        let said = session.lines.iter().filter(|line| matches!(line.kind, Kind::Say | Kind::Agent));
        print_json(&json!({
            "call_id": call_id,
            "said": Vec::from_iter(said.map(|line| &line.text)),
            "transcript": session.lines,
            "cause": cause,
            "error": error,
        }))?;
    }
    error.map_or(Ok(()), |why| Err(Error::Demo(why)))
}

struct Session<'a> {
    host: Host,
    plan: &'a Plan,
    demo: &'a Access,
    json: bool,
    application: Option<Application>,
    lines: Vec<Line>,
}

impl Session<'_> {
    async fn play(&mut self) -> Result<Outcome, Error> {
        let Plan { script, common } = self.plan;
        let body = self.send(Method::GET, SANDBOX_PATH, String::new()).await?;
        let body = body.read(REPORT_MAX_BYTES).await.map_err(|error| self.unreachable(&error))?;
        let sandbox: Sandbox = serde_json::from_slice(&body).map_err(|it| self.unreachable(&it))?;
        // A callee's application starts later, when the callee waits for its call.
        if !matches!(script.role, Role::Callee { .. }) {
            self.application = Application::start(&common.application, &sandbox)?;
        }
        if let (Some(application), Role::Tester { pivot, .. }) =
            (&mut self.application, &script.role)
        {
            application.wait_for(&self.host, &pivot.voice_url).await?;
        }
        let reports = self.send(Method::POST, SCRIPTS_PATH, json!(script).to_string()).await?;
        let outcome = timeout(script.timeout + OVERTIME, self.follow(reports, &sandbox)).await;
        outcome.map_err(|_| Error::Demo("the demo has stopped responding".into()))?
    }

    async fn follow(
        &mut self,
        mut body: ResponseBody,
        sandbox: &Sandbox,
    ) -> Result<Outcome, Error> {
        let broken = || Error::Demo("the demo has stopped during the call".into());
        let mut buffer = Vec::new();
        loop {
            let failure = async {
                match &mut self.application {
                    Some(application) => application.failure().await,
                    None => std::future::pending().await,
                }
            };
            let bytes = tokio::select! {
                biased;
                error = failure => return Err(error),
                bytes = body.next() => bytes.ok().flatten(),
            };
            buffer.extend(bytes.filter(|_| buffer.len() < REPORT_MAX_BYTES).ok_or_else(broken)?);
            while let Some(end) = buffer.iter().position(|byte| *byte == b'\n') {
                let report = Vec::from_iter(buffer.drain(..=end));
                match serde_json::from_slice(&report).map_err(|_| broken())? {
                    Report::Line(line) => self.take(line, sandbox)?,
                    Report::Done(outcome) => return Ok(outcome),
                }
            }
        }
    }

    fn take(&mut self, line: Line, sandbox: &Sandbox) -> Result<(), Error> {
        match self.json {
            true => eprintln!("{line}"),
            false => print(&line.to_string())?,
        }
        if line.kind == Kind::Ready {
            self.application = Application::start(&self.plan.common.application, sandbox)?;
        }
        self.lines.push(line);
        Ok(())
    }

    async fn send(&self, method: Method, path: &str, body: String) -> Result<ResponseBody, Error> {
        let Access { address, api_key } = self.demo;
        let exchange = async {
            let request = Request::builder().method(method).uri(path);
            let request = request.header(HOST, address.to_string()).header(TOKEN_HEADER, api_key);
            let request = request.header(CONTENT_TYPE, "application/json").body(Body::from(body));
            let stream = self.host.network.connect_tcp(*address).await?;
            let (head, body) =
                send_once(stream, request.map_err(std::io::Error::other)?).await?.into_parts();
            Ok::<_, std::io::Error>(match head.status.is_success() {
                true => Ok(body),
                false => Err(body.read(REPORT_MAX_BYTES).await?),
            })
        };
        let response = timeout(CLIENT_CONNECT_TIMEOUT, exchange).await;
        let response = response.map_err(|error| self.unreachable(&error))?;
        response.map_err(|error| self.unreachable(&error))?.map_err(|why| {
            Error::Demo(format!("the demo at {address} refuses: {}", String::from_utf8_lossy(&why)))
        })
    }

    fn unreachable(&self, why: &dyn std::fmt::Display) -> Error {
        Error::Demo(format!(
            "no demo responds at {} ({why}). Without {DEMO_VARIABLE} and --demo, this command \
             starts its own",
            self.demo.address
        ))
    }
}
