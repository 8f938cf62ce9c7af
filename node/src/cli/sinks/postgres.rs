//! Writes records into a table of PostgreSQL.

use std::net::IpAddr;

use async_trait::async_trait;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_postgres::config::{Host as Server, SslMode};
use tokio_postgres::{Client, Config, NoTls};

use super::{Problem, Sink, at_server, connect};
use crate::Error;
use crate::base::external::encrypt;
use crate::net::Host;
use crate::pbx::records::export::with_times;

const USUAL_TABLE: &str = "fipple_records";
const USUAL_PORT: u16 = 5432;

/// The message with which a client asks for TLS.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

/// The columns, beside `record`, which has all fields. People may add their own.
const COLUMNS: [(&str, &str); 24] = [
    ("uuid", "text"),
    ("ended_at", "timestamptz"),
    ("created_at", "timestamptz"),
    ("answered_at", "timestamptz"),
    ("call", "text"),
    ("account", "text"),
    ("switch", "text"),
    ("direction", "text"),
    ("carrier", "text"),
    ("caller_id_number", "text"),
    ("destination_number", "text"),
    ("duration_seconds", "bigint"),
    ("billing_seconds", "bigint"),
    ("disposition", "text"),
    ("hangup_cause", "text"),
    ("seller", "text"),
    ("rated_number", "text"),
    ("rate_name", "text"),
    ("rate", "numeric"),
    ("charged_seconds", "bigint"),
    ("price", "numeric"),
    ("currency", "text"),
    ("cost", "numeric"),
    ("cost_currency", "text"),
];

pub(super) struct Postgres {
    host: Host,
    config: Config,
    /// The server's name, and the same with its port.
    name: String,
    server: String,
    table: String,
    /// The row of the positions that belongs to this sink.
    sink: String,
    /// None after a failure.
    client: Option<Client>,
}

impl Postgres {
    pub(super) fn new(
        host: Host,
        url: &str,
        table: Option<String>,
        account: &str,
    ) -> Result<Self, Error> {
        // The certificate is always checked.
        let url = url.replace("sslmode=verify-full", "sslmode=require");
        let config = url.parse::<Config>().ok().filter(|config| config.get_user().is_some());
        let Some(([Server::Tcp(name)], config)) = config.as_ref().map(|one| (one.get_hosts(), one))
        else {
            let form = "postgres://USER:PASSWORD@HOST:PORT/DATABASE?sslmode=require";
            return Err(Error::Usage(format!("--to: write a URL with one host, such as {form}")));
        };
        let port = config.get_ports().first().copied().unwrap_or(USUAL_PORT);
        let server = match name.parse() {
            Ok(IpAddr::V6(_)) => format!("[{name}]:{port}"),
            _ => format!("{name}:{port}"),
        };
        let table = table.unwrap_or_else(|| USUAL_TABLE.to_owned());
        if !table.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_.".contains(&byte)) {
            return Err(Error::Usage("--table takes a name such as billing.calls".to_owned()));
        }
        let (name, sink) = (name.clone(), format!("{table} {account}").trim_end().to_owned());
        Ok(Self { host, config: config.clone(), name, server, table, sink, client: None })
    }

    /// The connection. The caller puts it back after using it without a failure.
    async fn take_client(&mut self) -> Result<Client, Problem> {
        if let Some(client) = self.client.take().filter(|client| !client.is_closed()) {
            return Ok(client);
        }
        let (mut stream, is_local) = connect(&self.host, &self.server).await?;
        let mode = self.config.get_ssl_mode();
        if mode == SslMode::Require || mode == SslMode::Prefer && !is_local {
            stream.write_all(&SSL_REQUEST).await?;
            if stream.read_u8().await? == b'S' {
                stream = encrypt(stream, &self.name).await.map_err(|error| {
                    format!("{error}: name its CA in SSL_CERT_FILE, or add ?sslmode=disable")
                })?;
            } else if mode == SslMode::Require {
                return Err("it offers no TLS".into());
            }
        }
        let mut config = self.config.clone();
        let (client, connection) =
            config.ssl_mode(SslMode::Disable).connect_raw(stream, NoTls).await?;
        // It ends when the server or the client does.
        crate::spawn(connection);
        let columns: String =
            COLUMNS.iter().map(|(name, kind)| format!("{name} {kind}, ")).collect();
        for (table, columns) in [
            (self.table.clone(), format!("{columns}record jsonb, PRIMARY KEY (uuid, ended_at)")),
            (self.positions(), "sink text PRIMARY KEY, position text NOT NULL".to_owned()),
        ] {
            // `IF NOT EXISTS` would need the right to create tables.
            let found = client.query_one("SELECT to_regclass($1) IS NOT NULL", &[&table]).await?;
            if !found.try_get::<_, bool>(0)? {
                client.batch_execute(&format!("CREATE TABLE {table} ({columns})")).await?;
            }
        }
        Ok(client)
    }

    /// The table with the positions.
    fn positions(&self) -> String {
        format!("{}_position", self.table)
    }

    async fn read_position(&mut self) -> Result<Option<String>, Problem> {
        let client = self.take_client().await?;
        let query = format!("SELECT position FROM {} WHERE sink = $1", self.positions());
        let row = client.query_opt(&query, &[&self.sink]).await?;
        self.client = Some(client);
        Ok(row.map(|row| row.try_get(0)).transpose()?)
    }

    async fn insert(&mut self, records: &[Value], position: &str) -> Result<u64, Problem> {
        let rows = records.iter().map(|record| {
            let mut row = with_times(record);
            row["record"] = record.clone();
            row
        });
        let rows = rows.collect::<Value>().to_string();
        let (table, names) = (&self.table, COLUMNS.map(|(name, _)| name).join(", "));
        let insert = format!(
            "INSERT INTO {table} ({names}, record) SELECT {names}, record \
             FROM jsonb_populate_recordset(NULL::{table}, $1::text::jsonb) ON CONFLICT DO NOTHING"
        );
        let settle = format!(
            "INSERT INTO {} VALUES ($1, $2) ON CONFLICT (sink) DO UPDATE SET position = $2",
            self.positions()
        );
        let mut client = self.take_client().await?;
        let transaction = client.transaction().await?;
        let count = transaction.execute(&insert, &[&rows]).await?;
        transaction.execute(&settle, &[&self.sink, &position]).await?;
        transaction.commit().await?;
        self.client = Some(client);
        Ok(count)
    }
}

#[async_trait]
impl Sink for Postgres {
    async fn position(&mut self) -> Result<Option<String>, Error> {
        at_server(&self.server.clone(), self.read_position()).await
    }

    async fn write(&mut self, records: &[Value], position: &str) -> Result<u64, Error> {
        at_server(&self.server.clone(), self.insert(records, position)).await
    }
}
