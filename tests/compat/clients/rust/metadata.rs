//! Prints the schema of the keyspace `shop` as ScyllaDB's Rust driver sees it, one fact on each
//! line, and how it reports a rate limit. Arguments: HOST PORT.
use std::time::Duration;

use scylla::client::session_builder::SessionBuilder;
use scylla::errors::{DbError, ExecutionError, RequestAttemptError};

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let session = SessionBuilder::new()
        .known_node(format!("{}:{}", arguments[1], arguments[2]))
        .connection_timeout(Duration::from_secs(60))
        .fetch_schema_metadata(true)
        .use_keyspace("shop", false)
        .build()
        .await?;
    session.query_unpaged("CREATE TABLE later (k int PRIMARY KEY)", ()).await?;
    session.refresh_metadata().await?; // unlike the start, it reports errors

    let state = session.get_cluster_state();
    let shop = state.get_keyspace("shop").ok_or(anyhow::anyhow!("no keyspace"))?;
    println!("nodes {}", state.get_nodes_info().len());
    for (name, table) in &shop.tables {
        println!("table {name} {}", table.partition_key.join(","));
    }
    for (name, view) in &shop.views {
        println!("view {name} {}", view.base_table_name);
    }
    for (name, kind) in &shop.user_defined_types {
        println!("type {name} {}", kind.field_types.len());
    }

    let read = session.prepare("SELECT k FROM shop.limited WHERE k = ?").await?;
    match session.execute_unpaged(&read, (1,)).await {
        Err(ExecutionError::LastAttemptError(RequestAttemptError::DbError(
            DbError::RateLimitReached { .. },
            _,
        ))) => println!("rate limit reached"),
        other => anyhow::bail!("not a rate limit error: {other:?}"),
    }
    Ok(())
}
