//! `fipple app`: gives an application that is written for Twilio a number and a key.

use std::net::SocketAddr;

use clap::{Args, Subcommand};
use fipple_callflow::number::{account_country, normalized};
use fipple_cluster::net::Host;
use fipple_model::{Callflow, Summary};
use fipple_services::runtime::web_client::is_public;
use fipple_services::runtime::web_client::request::target;
use hyper::Method;
use serde::Deserialize;
use serde_json::{Value, json};

use super::allow;
use crate::Error;
use crate::cli::client::Client;
use crate::cli::existing::{Existing, IfMissing};
use crate::cli::lookup::find_account;
use crate::cli::output::{print, print_json};
use crate::cli::terminal::dids::add_did;

pub(crate) const HELP: &str = "\
Prints the credentials for Twilio's libraries. The key is shown only once.

Examples:
  fipple app add Office +13125550100 https://app.example/voice --sms-url https://app.example/sms
  fipple app add Office 300 http://localhost:5000/voice";

/// As long as a pivot can wait, in milliseconds. Twilio waits for 15 s.
const TIMEOUT_MS: u64 = 10_000;

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Create an API key, and send a number's calls to a URL that returns TwiML
    #[command(after_help = HELP)]
    Add(Add),
}

#[derive(Args)]
pub(crate) struct Add {
    /// The account's name or ID
    account: String,
    /// A DID or an extension
    number: String,
    /// Gets the calls. A private address is allowed for the account
    url: String,
    /// Gets the texts
    #[arg(long, value_name = "URL")]
    sms_url: Option<String>,
    /// Hears when a call has ended
    #[arg(long, value_name = "URL")]
    status_url: Option<String>,
    /// How the URLs are requested
    #[arg(long, default_value = "post", value_parser = ["post", "get"], ignore_case = true)]
    method: String,
    #[command(flatten)]
    if_missing: IfMissing,
}

#[derive(Deserialize)]
struct Key {
    id: String,
    api_key: String,
}

impl Add {
    /// The addresses of its URLs that an account reaches only if they are allowed.
    async fn private_addresses(&self) -> Result<Vec<SocketAddr>, Error> {
        let host = Host::without_data().map_err(Error::io("open the network"))?;
        let mut all = Vec::new();
        for url in [&self.url].into_iter().chain(&self.sms_url).chain(&self.status_url) {
            let wrong = |_| Error::Usage(format!("{url} is not an HTTP or HTTPS URL"));
            let (server, _) = target(url).map_err(wrong)?;
            // The name may resolve by the time of the first call.
            all.extend(host.network.resolve(&server.address).await.unwrap_or_default());
        }
        all.retain(|address| !is_public(address.ip()));
        all.sort_unstable();
        all.dedup();
        Ok(all)
    }

    fn callflow(&self, number: &str, key: &Key) -> Value {
        let mut data = json!({
            "voice_url": self.url,
            "sms_url": self.sms_url,
            "status_url": self.status_url,
            "method": self.method.to_ascii_lowercase(),
            "req_format": "twiml",
            "req_timeout_ms": TIMEOUT_MS,
            "api_key_id": key.id,
        });
        data.as_object_mut().into_iter().for_each(|all| all.retain(|_, value| !value.is_null()));
        let flow = json!({ "module": "pivot", "data": data });
        json!({ "name": format!("Application at {number}"), "numbers": [number], "flow": flow })
    }
}

pub(crate) async fn run(
    client: &Client,
    Command::Add(app): Command,
    json: bool,
) -> Result<(), Error> {
    let private = app.private_addresses().await?;
    let account = find_account(client, &app.account).await?;
    let path = account.path();
    let settings = client.get(&path).await?.as_object().cloned().unwrap_or_default();
    let number = normalized(&app.number, &account_country(&settings));
    let callflows = client.get(&format!("{path}/callflows?paginate=false")).await?;
    if let Some(found) = Summary::all(&callflows).find(|it| Callflow(it.0).has_number(&number)) {
        let advice = "Change or delete it in the console, on the Numbers page".to_owned();
        let what = format!("a callflow for {number}");
        return app.if_missing.found(&Existing { what, id: found.id(), advice }, json);
    }
    let key = json!({ "name": format!("Application at {number}"), "twilio_length": true });
    let key: Key = fipple_rest::read(&client.put(&format!("{path}/api_keys"), key).await?)?;
    let route = async {
        if number.starts_with('+') {
            add_did(client, &path, &number).await?;
        }
        allow::change(client, &path, &private, false).await?;
        client.put(&format!("{path}/callflows"), app.callflow(&number, &key)).await
    };
    if let Err(error) = route.await {
        client.send_for_data(Method::DELETE, &format!("{path}/api_keys/{}", key.id)).await?;
        return Err(error);
    }
    let (address, is_encrypted) = client.address();
    let api_url = format!("{}://{address}", if is_encrypted { "https" } else { "http" });
    let account_sid = format!("AC{}", account.id);
    if json {
        return print_json(&json!({
            "number": number,
            "account_sid": account_sid,
            "auth_token": key.api_key,
            "api_key_id": key.id,
            "api_url": api_url,
            "allowed": private,
        }));
    }
    let allowed = private.iter().map(|it| format!("# {} may now reach {it}.\n", account.name));
    print(&format!(
        "# Calls to {number} go to {}.\n{}\
         # Set the library's base URL to API_URL, or it sends this key to Twilio.\n\
         export TWILIO_ACCOUNT_SID={account_sid}\n\
         export TWILIO_AUTH_TOKEN={}\n\
         export API_URL={api_url}",
        app.url,
        String::from_iter(allowed),
        key.api_key,
    ))
}
