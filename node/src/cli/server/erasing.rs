//! `fipple docs erase-history`

use std::time::Duration;

use hyper::Method;
use serde_json::json;
use tokio::time::sleep;

use crate::Error;
use crate::cli::client::Client;
use crate::cli::output::{print, print_json};

/// How often, and with which pause, the command asks again. A member that takes longer is down.
const RETRIES_MAX: u32 = 30;
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// `path` is that of the document.
pub(crate) async fn erase_history(
    client: &Client,
    (path, document): (&str, &str),
    json: bool,
) -> Result<(), Error> {
    let mut retries = 0;
    while let Err(error) = client.send_for_data(Method::DELETE, &format!("{path}/history")).await {
        let is_early = matches!(&error, Error::Answer { code, .. } if code == "not_acknowledged");
        if !is_early || retries == RETRIES_MAX {
            return Err(error);
        } else if retries == 0 && !json {
            print("waiting until every member has the latest change")?;
        }
        retries += 1;
        sleep(RETRY_PAUSE).await;
    }
    if json {
        print_json(&json!({ "erased": document }))
    } else {
        print(&format!("{document}: history erased"))
    }
}
