//! `fipple console` and `fipple operators`: who may log in to the web console.

use std::io::IsTerminal;
use std::net::SocketAddr;
use std::path::Path;

use clap::Subcommand;
use fipple_rest::operator::{Invitation, Operator};
use fipple_rest::read;
use hyper::Method;
use serde_json::{Value, json};

use crate::Error;
use crate::cli::client::{Client, segment};
use crate::cli::output::{print, print_json};

pub(crate) const HELP: &str = "\
The person who opens the link chooses a name and a password, and becomes an operator. An
operator who has forgotten the password opens a new link and enters the same name again.

Examples:
  fipple console
  fipple operators
  fipple operators remove ada";

#[derive(Subcommand)]
pub(crate) enum Operators {
    /// Remove an operator, and end their sessions
    Remove {
        /// The name that they log in with
        name: String,
    },
}

/// `fipple console`
pub(crate) async fn link(client: &Client, json: bool) -> Result<(), Error> {
    let (fields, text) = invite(client).await?;
    if json { print_json(&fields) } else { print(&text) }
}

/// A new link, for scripts and for people.
pub(crate) async fn invite(client: &Client) -> Result<(Value, String), Error> {
    let invitation = client.post("/v2/operators/invitation", json!({})).await?;
    let Invitation { code, valid_minutes: minutes, https_url } = read(&invitation)?;
    let (address, is_encrypted) = client.address();
    let scheme = if is_encrypted { "https" } else { "http" };
    // Browsers may log in over plain HTTP on loopback only.
    let tunnel = SocketAddr::from(([127, 0, 0, 1], address.port()));
    let local = if is_encrypted || address.ip().is_loopback() { address } else { tunnel };
    let public = https_url.as_deref();
    let link = format!("{}/#{code}", public.unwrap_or(&format!("{scheme}://{local}")));
    let otherwise = match public {
        Some(_) => format!("If that name does not work:  {scheme}://{local}/#{code}"),
        None => format!(
            "To open it on another machine, run this there first:  ssh -L {local}:{address} HOST"
        ),
    };
    Ok((
        json!({ "link": link, "code": code, "valid_minutes": minutes }),
        format!("Console: {link}\nThe link works once, within {minutes} minutes.\n{otherwise}"),
    ))
}

/// Prints a link when a node starts and there is no operator yet. Only a terminal gets it, because
/// many people read logs.
pub(crate) async fn welcome(data_dir: &Path) -> Result<(), Error> {
    if !std::io::stdout().is_terminal() {
        return Ok(());
    }
    let client = Client::open(data_dir)?;
    if read::<Vec<Operator>>(&client.get("/v2/operators").await?)?.is_empty() {
        link(&client, false).await?;
    }
    Ok(())
}

/// `fipple operators`
pub(crate) async fn operators(
    client: &Client,
    command: Option<Operators>,
    json: bool,
) -> Result<(), Error> {
    if let Some(Operators::Remove { name }) = command {
        client.send_for_data(Method::DELETE, &format!("/v2/operators/{}", segment(&name))).await?;
        return if json {
            print_json(&json!({ "name": name }))
        } else {
            print(&format!("removed {name}"))
        };
    }
    let all = client.get("/v2/operators").await?;
    if json {
        return print_json(&all);
    }
    let names: Vec<_> =
        read::<Vec<Operator>>(&all)?.into_iter().map(|operator| operator.name).collect();
    match names.is_empty() {
        true => print("There is no operator. To become one:  fipple console"),
        false => print(&names.join("\n")),
    }
}
