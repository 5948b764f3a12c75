//! Follows the log of a table (k int, c int, v text, s set<int>) with the crate scylla-cdc, and
//! prints one line for each row of the log. Arguments: ADDRESS KEYSPACE TABLE START_MS.
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use scylla::client::session_builder::SessionBuilder;
use scylla_cdc::consumer::{CDCRow, Consumer, ConsumerFactory};
use scylla_cdc::log_reader::CDCLogReaderBuilder;

struct Printer;

#[async_trait]
impl Consumer for Printer {
    async fn consume_cdc(&mut self, row: CDCRow<'_>) -> anyhow::Result<()> {
        let number = |name| row.get_value(name).as_ref().and_then(|v| v.as_int());
        println!(
            "{} k={:?} c={:?} v={:?} deleted={} removed={:?} ttl={:?} end={}",
            row.operation,
            number("k"),
            number("c"),
            row.get_value("v").as_ref().and_then(|v| v.as_text()),
            row.is_value_deleted("v"),
            row.get_deleted_elements("s"),
            row.ttl,
            row.end_of_batch
        );
        Ok(())
    }
}

#[async_trait]
impl ConsumerFactory for Printer {
    async fn new_consumer(&self) -> Box<dyn Consumer> {
        Box::new(Printer)
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let session = SessionBuilder::new()
        .known_node(&arguments[1])
        .connection_timeout(Duration::from_secs(60))
        .build()
        .await?;
    let (_reader, running) = CDCLogReaderBuilder::new()
        .session(Arc::new(session))
        .keyspace(&arguments[2])
        .table_name(&arguments[3])
        .start_timestamp(Duration::from_millis(arguments[4].parse()?))
        .safety_interval(Duration::from_secs(3))
        .sleep_interval(Duration::from_secs(1))
        .consumer_factory(Arc::new(Printer))
        .build()
        .await?;
    running.await
}
