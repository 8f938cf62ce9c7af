//! `fipple sip`

use std::fmt::Write;
use std::path::PathBuf;

use clap::Args;
use fipple_rest::operator::{SipDialog, SipDialogs, SipGap, SipMessage, SipTrace};
use fipple_rest::read;
use serde_json::json;

use crate::Error;
use crate::cli::belonging::write_secret;
use crate::cli::client::{Client, segment};
use crate::cli::output::{print, print_json};
use crate::cli::records::{shown, timezone};
use crate::cli::table::{Table, cell, counted};

pub(super) const HELP: &str = "\
A managed switch keeps its SIP for up to a day. Credentials, keys, DTMF and texts are masked.

Examples:
  fipple sip --search 2025550143
  fipple sip --method REGISTER --search 101@
  fipple sip 5c1d4f0a-... --full
  fipple sip 5c1d4f0a-... --pcap ticket.pcap";

/// The distance between two lines of the ladder. Three of them fit 100 columns.
const COLUMN: usize = 32;

#[derive(Args)]
pub(in crate::cli) struct Options {
    /// The UUID of any of a call's legs, or one SIP Call-ID. Without it, recent ones are listed
    id: Option<String>,
    /// List only those with this text in their From, To, peer address, status or Call-ID
    #[arg(long, value_name = "TEXT", conflicts_with = "id")]
    search: Option<String>,
    /// List only those that began with this method, such as INVITE or REGISTER
    #[arg(long, conflicts_with = "id")]
    method: Option<String>,
    /// Print each message below the ladder
    #[arg(long, requires = "id", conflicts_with_all = ["search", "method"])]
    full: bool,
    /// Save the messages for Wireshark
    #[arg(long, value_name = "FILE", requires = "id")]
    #[arg(conflicts_with_all = ["search", "method", "full"])]
    pcap: Option<PathBuf>,
    /// The time zone, such as Europe/Berlin
    #[arg(long, value_name = "ZONE", default_value = "UTC", value_parser = timezone)]
    timezone: String,
}

pub(super) async fn run(client: &Client, wanted: Options, json: bool) -> Result<(), Error> {
    let Some(id) = &wanted.id else { return list(client, wanted, json).await };
    let path = format!("/v2/sip_traces/{}", segment(id));
    let data = client.get(&path).await?;
    let SipTrace { messages, omitted, gaps } = read(&data)?;
    warn(&gaps);
    if omitted > 0 {
        eprintln!("note: the trace is long, and leaves out {}", counted(omitted as u64, "message"));
    }
    if let Some(file) = &wanted.pcap {
        let (name, mut bytes) = (file.display().to_string(), Vec::new());
        client.download(&format!("{path}/pcap"), &mut bytes).await?;
        write_secret(file, &bytes)?;
        return match json {
            true => print_json(&json!({ "file": name })),
            false => print(&format!("wrote {name}. It contains phone numbers and addresses")),
        };
    } else if json {
        return print_json(&data);
    }
    let mut text = ladder(&messages, &wanted.timezone);
    for message in messages.iter().filter(|_| wanted.full) {
        let SipMessage { local, peer, transport, .. } = message;
        let (from, to) = if message.is_sent { (local, peer) } else { (peer, local) };
        let time = time(message.at_us / 1_000, &wanted.timezone);
        let _ = write!(text, "\n{time} {transport} {from} -> {to}\n{}\n", message.text.trim_end());
    }
    print(&text.replace(|it: char| it.is_control() && !"\n\t".contains(it), ""))
}

async fn list(client: &Client, wanted: Options, json: bool) -> Result<(), Error> {
    let [method, search] = [wanted.method, wanted.search].map(Option::unwrap_or_default);
    let path = format!("/v2/sip_traces?method={}&search={}", segment(&method), segment(&search));
    let data = client.get(&path).await?;
    let SipDialogs { dialogs, gaps } = read(&data)?;
    warn(&gaps);
    if json {
        return print_json(&data);
    } else if dialogs.is_empty() {
        return print("no SIP traces were found");
    }
    let mut table =
        Table::new(["TIME", "SWITCH", "METHOD", "FROM", "TO", "PEER", "STATUS", "CALL-ID"]);
    for SipDialog { at_ms, switch, method, from, to, peer, status, call_id } in dialogs {
        let time = shown(at_ms, &wanted.timezone);
        table.row([time, switch, method, from, to, peer.to_string(), cell(&status), call_id]);
    }
    print(&table.render())
}

fn warn(gaps: &[SipGap]) {
    gaps.iter().for_each(|gap| eprintln!("warning: {gap}"));
}

/// Such as `2026-12-21 14:05:09.120`.
fn time(at_ms: u64, timezone: &str) -> String {
    format!("{}:{:02}.{:03}", shown(at_ms, timezone), at_ms / 1_000 % 60, at_ms % 1_000)
}

/// The index of an item, which is appended if it is new.
fn place(all: &mut Vec<String>, item: String) -> usize {
    all.iter().position(|it| *it == item).unwrap_or_else(|| {
        all.push(item);
        all.len() - 1
    })
}

fn ladder(messages: &[SipMessage], timezone: &str) -> String {
    let (mut columns, mut legs, mut arrows) = (Vec::new(), Vec::new(), Vec::new());
    for SipMessage { switch, peer, is_sent, transport, call_id, .. } in messages {
        place(&mut legs, format!("{peer} over {transport}, Call-ID {call_id}\n"));
        let (switch, peer) = (switch.clone(), peer.to_string());
        let ends = if *is_sent { [switch, peer] } else { [peer, switch] };
        arrows.push(ends.map(|end| place(&mut columns, end)));
    }
    let first = messages.first().map(|it| shown(it.at_us / 1_000, timezone)).unwrap_or_default();
    let date = first.split(' ').next().unwrap_or_default();
    let headings: Vec<_> = columns.iter().map(|it| format!("{it:0$}", COLUMN - 1)).collect();
    let mut text = format!("{}\n{date:14}{}\n", legs.concat(), headings.join(" ").trim_end());
    for (message, [from, to]) in messages.iter().zip(arrows) {
        let room = (COLUMN * from.abs_diff(to)).saturating_sub("|<>".len());
        let label = format!(" {:.1$} ", message.summary, room.saturating_sub(2));
        let (left, right) = if from < to { ('-', '>') } else { ('<', '-') };
        let before = format!("{:COLUMN$}", '|').repeat(from.min(to));
        let after = format!("{:>COLUMN$}", '|').repeat(columns.len() - from.max(to) - 1);
        let time = time(message.at_us / 1_000, timezone);
        let clock = time.rsplit(' ').next().unwrap_or_default();
        let _ = writeln!(text, "{clock:14}{before}|{left}{label:-^room$}{right}|{after}");
    }
    text
}
