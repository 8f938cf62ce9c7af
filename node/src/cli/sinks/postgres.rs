//! Writes records into a table of PostgreSQL.
//!
//! All statements are unnamed, because PgBouncer gives each transaction another connection.

use async_trait::async_trait;
use fipple_cluster::net::Host;
use fipple_pbx::records::export::with_times;
use serde_json::Value;
use tokio_postgres::Client;
use tokio_postgres::types::Type;

use super::postgres_server::Server;
use super::{Problem, Sink, at_server};
use crate::Error;

const USUAL_TABLE: &str = "fipple_records";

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
    server: Server,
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
        let server = Server::new(host, url)?;
        let table = table.unwrap_or_else(|| USUAL_TABLE.to_owned());
        if !table.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_.".contains(&byte)) {
            return Err(Error::Usage("--table takes a name such as billing.calls".to_owned()));
        }
        let sink = format!("{table} {account}").trim_end().to_owned();
        Ok(Self { server, table, sink, client: None })
    }

    /// The connection. The caller puts it back after using it without a failure.
    async fn take_client(&mut self) -> Result<Client, Problem> {
        if let Some(client) = self.client.take().filter(|client| !client.is_closed()) {
            return Ok(client);
        }
        let client = self.server.connect().await?;
        let columns: String =
            COLUMNS.iter().map(|(name, kind)| format!("{name} {kind}, ")).collect();
        for (table, columns) in [
            (self.table.clone(), format!("{columns}record jsonb, PRIMARY KEY (uuid, ended_at)")),
            (self.positions(), "sink text PRIMARY KEY, position text NOT NULL".to_owned()),
        ] {
            // `IF NOT EXISTS` would need the right to create tables.
            let found = client
                .query_typed_one("SELECT to_regclass($1) IS NOT NULL", &[(&table, Type::TEXT)])
                .await?;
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
        let row = client.query_typed_opt(&query, &[(&self.sink, Type::TEXT)]).await?;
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
        let count = transaction.execute_typed(&insert, &[(&rows, Type::TEXT)]).await?;
        transaction
            .execute_typed(&settle, &[(&self.sink, Type::TEXT), (&position, Type::TEXT)])
            .await?;
        transaction.commit().await?;
        self.client = Some(client);
        Ok(count)
    }
}

#[async_trait]
impl Sink for Postgres {
    async fn position(&mut self) -> Result<Option<String>, Error> {
        at_server(&self.server.address.clone(), self.read_position()).await
    }

    async fn write(&mut self, records: &[Value], position: &str) -> Result<u64, Error> {
        at_server(&self.server.address.clone(), self.insert(records, position)).await
    }
}
