//! `fipple token`, `revoke`, `members remove` and `ca`: the cluster's members.

use std::io;
use std::path::Path;

use fipple_api::cluster::join_commands;
use fipple_cluster::net::{DataDirectory, Disk, Host};
use fipple_cluster::{Role, Terms, issue_token};
use fipple_rest::operator::{Authority, ChangedMember, JoinCommands, Token as JoinToken};
use fipple_rest::read;
use hyper::Method;
use serde_json::{Value, json};

use super::arguments::Token;
use super::client::{Client, segment};
use super::output::{print, print_json};
use super::table::{Table, cell, moment, or_dash};
use crate::Error;
use crate::config::{Config, Settings};

/// `fipple token`
pub(super) async fn token(data_dir: &Path, token: Token, json: bool) -> Result<(), Error> {
    match token {
        Token::Create { ttl, uses, role, zone, account, out } => {
            let mut wanted = json!({
                "ttl_seconds": ttl.as_secs(),
                "uses": uses,
                "role": role.word(),
                "zone": zone,
            });
            if !account.is_empty() {
                wanted["accounts"] = json!(account);
            }
            let token = match ask(data_dir, wanted).await {
                // The node finds the token in its data directory when it starts.
                Err(Error::NotRunning { .. }) if account.is_empty() => {
                    let host =
                        Host::system(data_dir).map_err(Error::file("open", &data_dir.display()))?;
                    let expires_at_ms = host.clock.unix_ms().saturating_add(ttl.as_millis() as u64);
                    let terms = Terms { role, zone, uses, expires_at_ms };
                    let token = issue_token(&host, terms.clone())
                        .map_err(|error| Error::from(error).in_directory(data_dir))?;
                    with_commands(&token.to_string(), &terms, data_dir)
                }
                answer => answer?,
            };
            if json {
                print_json(&token)
            } else {
                let token = read(&token)?;
                super::zones::explain(&token);
                hand_over(token, role, out.as_deref())
            }
        }
        Token::List => {
            let client = Client::open(data_dir)?;
            let tokens = client.get("/v2/cluster/tokens").await?;
            if json {
                print_json(&tokens)
            } else {
                print(&table(read(&tokens)?, client.now_ms()).render())
            }
        }
        Token::Withdraw { id } => {
            let path = format!("/v2/cluster/tokens/{}", segment(&id));
            let withdrawn = Client::open(data_dir)?.send_for_data(Method::DELETE, &path).await?;
            if json {
                print_json(&withdrawn)
            } else {
                print(&format!("token {id} is withdrawn: no more nodes can join with it"))
            }
        }
    }
}

async fn ask(data_dir: &Path, wanted: Value) -> Result<Value, Error> {
    Client::open(data_dir)?.post("/v2/cluster/tokens", wanted).await
}

/// What the node would answer if it were running.
fn with_commands(token: &str, terms: &Terms, data_dir: &Path) -> Value {
    let config = Config::load(Settings::default(), None, data_dir).unwrap_or_default();
    let own = join_commands::local_seed(config.listen);
    let seed = config.advertise.unwrap_or(join_commands::shown_seed(own, config.listen));
    let commands = join_commands::for_seeds(&seed, token, terms, &config.zone);
    json!({ "token": token, "commands": [commands] })
}

/// Scripts read the bare token from standard output, so the instructions go to standard error.
fn hand_over(created: JoinToken, role: Role, out: Option<&Path>) -> Result<(), Error> {
    let token = or_dash(created.token);
    let instructions: String = created.commands.iter().map(instructions).collect();
    let Some(path) = out else {
        print(&token)?;
        eprint!("{instructions}");
        return Ok(());
    };
    write_secret(path, token.as_bytes())?;
    let (path, role) = (path.display(), role.word());
    print(&format!(
        "wrote {path}, a token for a new node with the role {role}. Copy it to the new \
         machine.\n{}",
        instructions.replace(&format!("--token {token}"), &format!("--token-file {path}"))
    ))
}

fn instructions(JoinCommands { up, node, forward_to }: &JoinCommands) -> String {
    let how = match forward_to {
        None => "Run this on the new machine".to_owned(),
        Some(inside) => format!(
            "If it connects over the internet, forward or open UDP port {} to {}.\nCalls between \
             the sites also need the switch's trunk port and RTP ports. Then run",
            inside.port(),
            inside.ip()
        ),
    };
    format!("\n{how}:\n  {up}\nor, for a node without a switch:\n  {node}\n")
}

fn table(tokens: Vec<JoinToken>, now_ms: u64) -> Table {
    let mut table = Table::new(["ID", "ROLE", "ZONE", "USES LEFT", "EXPIRES"]);
    for JoinToken { id, role, zone, uses, expires_at_ms, .. } in tokens {
        let zone = cell(&zone.unwrap_or_default());
        table.row([id, role, zone, uses.to_string(), moment(expires_at_ms, now_ms)]);
    }
    table
}

/// Removes or revokes a member, by its ID or name.
pub(super) async fn act(
    client: &Client,
    node: &str,
    action: &str,
    json: bool,
) -> Result<(), Error> {
    let acted = request(client, node, action).await?;
    let member = ChangedMember::read(&acted)?;
    super::copies::warn_of_loss(node, &member);
    if json {
        return print_json(&acted);
    }
    if action == "remove" {
        eprintln!(
            "Anything that {node} stored while it was cut off is gone with it. The other members \
             now replace its copies: check `fipple status` before you remove another one."
        );
    }
    print(&format!("{node}: {}", member.state))
}

pub(super) async fn request(client: &Client, node: &str, action: &str) -> Result<Value, Error> {
    let path = format!("/v2/cluster/members/{}", segment(node));
    client.post(&path, json!({ "action": action })).await
}

/// `fipple ca rotate`
pub(super) async fn rotate_authority(client: &Client, json: bool) -> Result<(), Error> {
    let rotated = client.post("/v2/cluster/authority", json!({})).await?;
    if json {
        return print_json(&rotated);
    }
    print(&format!(
        "the cluster has a new certificate authority, {}. Members switch to it within a minute. \
         Join tokens created before are no longer valid",
        read::<Authority>(&rotated)?.authority
    ))
}

/// Writes a file that only this user can read.
pub(super) fn write_secret(path: &Path, bytes: &[u8]) -> Result<(), Error> {
    let failed = || Error::file("write", &path.display());
    let nameless =
        || failed()(io::Error::new(io::ErrorKind::InvalidInput, "the path does not name a file"));
    let name = path.file_name().and_then(|name| name.to_str()).ok_or_else(nameless)?;
    let directory =
        path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    DataDirectory::open(directory)
        .and_then(|directory| directory.replace(name, bytes))
        .map_err(failed())
}
