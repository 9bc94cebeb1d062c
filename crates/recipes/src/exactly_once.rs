//! Applies a non-idempotent operation exactly once across connection losses.

use oxkeeper_client::{Client, CreateMode, Error, ErrorCode, Op};
use uuid::Uuid;

use crate::node::join;
use crate::protected_node::{Cleanup, Target};
use crate::retry::{is_transient, retry};

/// Runs `op` in one transaction with the creation of an ephemeral receipt below `dir`. A repeated
/// transaction that finds the receipt has already been applied.
pub(crate) async fn apply(client: &Client, dir: &str, op: Op<'_>) -> Result<(), Error> {
    let receipt = join(dir, &format!("receipt-{}", Uuid::new_v4()));
    let cleanup = Cleanup::new(client, Target::Path(receipt.clone()));
    let ops = [Op::Create { path: &receipt, node: CreateMode::Ephemeral.into() }, op];
    match retry(client, || client.multi(&ops)).await {
        Ok(_) => Ok(()),
        Err(error) if error.code() == ErrorCode::NodeExists && error.path() == Some(&receipt) => {
            Ok(())
        }
        Err(error) => {
            if !is_transient(&error) {
                cleanup.cancel();
            }
            Err(error)
        }
    }
}
