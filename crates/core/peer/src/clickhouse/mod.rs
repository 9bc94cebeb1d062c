//! ClickHouse's dialect (`oxkeeper.clickhouse`).
//!
//! Its writes become ordinary transactions (`writes.rs`), from which the client's server makes the
//! reply (`replies.rs`). Only the leader and that server need to know the dialect (`forward.rs`).
//!
//! A write travels to the leader as a multi, which a leader without the dialect refuses.

mod forward;
mod list;
mod nodes;
mod reads;
mod replies;
mod writes;

use proto::clickhouse::ANY_STAT;
use proto::{ErrorCode, Stat};

pub(crate) use self::forward::{decode_forwarded, unwrap, wrap};
pub use self::nodes::reads_features;
pub(crate) use self::nodes::{is_reserved, tree_for};
pub use self::replies::Effects;
pub(crate) use self::replies::{PlanId, Plans};
pub(crate) use self::writes::{RemovalBudget, no_change};

/// The rule of checkNotExists for a node that exists and has the version `current`.
fn check_other_version(current: i32, version: i32) -> Result<(), ErrorCode> {
    if version == -1 || version == current { Err(ErrorCode::NodeExists) } else { Ok(()) }
}

/// The rule of checkStat for a node that exists.
fn check_stat(current: &Stat, version: i32, wanted: &Stat) -> Result<(), ErrorCode> {
    let matches = |wanted: &Stat| {
        let mut pairs = fields(wanted).into_iter().zip(fields(current));
        pairs.all(|(wanted, current)| wanted == -1 || wanted == current)
    };
    let is_same = matches(wanted) && matches(&Stat { version, ..ANY_STAT });
    if is_same { Ok(()) } else { Err(ErrorCode::BadVersion) }
}

fn fields(stat: &Stat) -> [i64; 11] {
    [
        stat.czxid.0,
        stat.mzxid.0,
        stat.ctime_ms,
        stat.mtime_ms,
        stat.version.into(),
        stat.cversion.into(),
        stat.aversion.into(),
        stat.ephemeral_owner,
        stat.data_length.into(),
        stat.num_children.into(),
        stat.pzxid.0,
    ]
}
