//! Relays directory lookups from mod_xml_scgi to a node.
//!
//! That module is in every FreeSWITCH, unlike mod_xml_curl, but it has no read timeout. So it asks
//! the keeper, and not a node, which may freeze. After "not found", the switch uses its own copy of
//! the phones.

use std::convert::Infallible;
use std::pin::pin;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_cluster::net::BoxStream;
use fipple_pbx::directory::{FETCH_MAX_BYTES, NOT_FOUND};
use fipple_services::managed::problem::Problem;
use fipple_services::runtime::http::admin_key::KeyDigest;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hyper::Request;
use hyper::header::AUTHORIZATION;
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::time::{sleep, timeout};

use super::{Keeper, ProblemSlot, ROUND, node_api};

/// Concurrent lookups: the switch's 200 registration threads, and more than as many new calls.
/// Further connections are closed, so that the switch uses its copy at once.
const LOOKUPS_MAX: usize = 512;

/// The switch sends its request in one write, and closes as soon as it has the response.
const IO_TIMEOUT: Duration = Duration::from_secs(5);

/// How long only the local node is asked. It needs milliseconds, unless it is frozen.
const LOCAL_HEAD_START: Duration = Duration::from_millis(400);

/// The switch's headers take about 130 bytes: three digits, and the colon after them.
const HEADER_LENGTH_MAX_BYTES: u64 = 4;

pub(super) async fn serve(keeper: &Keeper<'_>, problem: &ProblemSlot) -> Infallible {
    let address = keeper.machine.directory;
    let mut listener = loop {
        let bound = keeper.host.network.listen_tcp(address).await;
        problem.send_replace(bound.is_err().then(|| Problem::control_port_busy(address)));
        match bound {
            Ok(listener) => break listener,
            Err(_) => sleep(ROUND).await,
        }
    };
    let mut lookups = FuturesUnordered::new();
    loop {
        tokio::select! {
            biased;
            Some(_) = lookups.next() => {}
            accepted = listener.accept() => match accepted {
                Ok((stream, _)) if lookups.len() < LOOKUPS_MAX => {
                    lookups.push(relay(keeper, stream));
                }
                Ok(_) => {}
                // Out of file descriptors.
                Err(_) => sleep(ROUND / 10).await,
            },
        }
    }
}

async fn relay(keeper: &Keeper<'_>, stream: BoxStream) -> Option<()> {
    let mut stream = BufReader::new(stream);
    let request = read_request(&mut stream, &keeper.machine.password);
    let form = timeout(IO_TIMEOUT, request).await.ok()??;
    let answer = ask_nodes(keeper, form.clone()).await;
    let answer = answer.or_else(|| super::shared_logins::answer(keeper, &form));
    let respond = async {
        stream.write_all(escape(answer.as_deref().unwrap_or(NOT_FOUND)).as_bytes()).await?;
        stream.shutdown().await?;
        // The module pads its request, and closing with unread bytes would reset the connection.
        tokio::io::copy_buf(&mut stream, &mut tokio::io::sink()).await
    };
    timeout(IO_TIMEOUT, respond).await.ok()?.ok().map(drop)
}

/// The body of an SCGI request. SCGI has no authentication, so the path is the password.
async fn read_request(stream: &mut (impl AsyncBufRead + Unpin), password: &str) -> Option<Vec<u8>> {
    let number = |digits: &[u8]| str::from_utf8(digits).ok()?.parse::<usize>().ok();
    let mut length = Vec::new();
    stream.take(HEADER_LENGTH_MAX_BYTES).read_until(b':', &mut length).await.ok()?;
    let mut headers = vec![0; number(length.strip_suffix(b":")?)? + ",".len()];
    stream.read_exact(&mut headers).await.ok()?;
    let headers: Vec<_> = headers.split(|byte| *byte == 0).collect();
    let header =
        |name: &[u8]| Some(headers.as_chunks::<2>().0.iter().find(|pair| pair[0] == name)?[1]);
    let given = header(b"REQUEST_URI")?.strip_prefix(b"/")?;
    let length = number(header(b"CONTENT_LENGTH")?)?;
    if KeyDigest::of(given) != KeyDigest::of(password.as_bytes()) {
        return None;
    }
    // The node has to see an oversized lookup too, or padding would evade its password throttle.
    let mut body = vec![0; length.min(FETCH_MAX_BYTES + 1)];
    stream.read_exact(&mut body).await.ok().map(|_| body)
}

/// The local node's answer. If that fails or is late, the standby nodes are asked as well.
async fn ask_nodes(keeper: &Keeper<'_>, form: Vec<u8>) -> Option<String> {
    let mut local = pin!(ask_local(keeper, &form));
    let early = timeout(LOCAL_HEAD_START, &mut local).await;
    let others = async { timeout(node_api::TIMEOUT, keeper.uplink.ask(&form)).await.ok()? };
    let answer = match early {
        Ok(Some(answer)) => answer,
        Ok(None) => others.await?,
        Err(_) => tokio::select! {
            biased;
            Some(answer) = local => answer,
            Some(answer) = others => answer,
            else => return None,
        },
    };
    String::from_utf8(answer).ok()
}

async fn ask_local(keeper: &Keeper<'_>, form: &[u8]) -> Option<Vec<u8>> {
    let nodes = keeper.desired.borrow().as_ref()?.nodes.clone();
    let login = STANDARD.encode(format!("{}:{}", keeper.machine.name, keeper.machine.password));
    for node in &nodes {
        let request = Request::post("/fetch").header(AUTHORIZATION, format!("Basic {login}"));
        if let Ok(answer) = node_api::send(&keeper.host, node, request, form.to_vec()).await {
            return Some(answer.into());
        }
    }
    None
}

/// The module expands variables, backslashes and quotes before it parses the XML. Nodes before
/// 0.3.1 leave those in their answers.
fn escape(xml: &str) -> String {
    xml.replace('$', "&#36;").replace('\\', "&#92;").replace('\'', "&#39;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_a_whole_request_with_the_password_is_read() {
        let read = async |length: usize, path: &str| {
            let headers = format!("CONTENT_LENGTH\0{length}\0SCGI\x001\0REQUEST_URI\0{path}\0");
            let request = format!("{}:{headers},user=101\0", headers.len());
            read_request(&mut request.as_bytes(), "secret").await
        };
        assert_eq!(read(8, "/secret").await.unwrap(), b"user=101");
        for (length, path) in [(8, "/guess"), (8, "/"), (99, "/secret"), (usize::MAX, "/secret")] {
            assert_eq!(read(length, path).await, None, "{length} {path}");
        }
        assert_eq!(read_request(&mut &b"99999999999:"[..], "secret").await, None);
    }

    #[test]
    fn escaping_leaves_nothing_to_expand_and_keeps_the_value() {
        let value = r"${sofia_contact(*/a@b)} O'Neil \n";
        let escaped = escape(&format!("<param value=\"{value}\"/>"));
        assert!(!escaped.contains(['$', '\\', '\'']));
        let parsed = roxmltree::Document::parse(&escaped).unwrap();
        assert_eq!(parsed.root_element().attribute("value"), Some(value));
    }
}
