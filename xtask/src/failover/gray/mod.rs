//! `cargo xtask failover --benchmark --gray`: how long writes stall under a leader that is alive
//! but useless.

mod cluster;
mod hung_disk;
mod network;
mod rows;
pub mod table;
mod writers;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use testkit::java::workspace_root;

use crate::release::pages;
use rows::ROWS;
use table::{Column, Table};

/// Whose servers are measured.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, clap::ValueEnum,
)]
#[serde(rename_all = "lowercase")]
pub enum Side {
    Ox,
    Java,
}

impl Side {
    fn title(self) -> &'static str {
        match self {
            Side::Ox => "Oxkeeper",
            Side::Java => "Java",
        }
    }
}

/// What `interop/setup.sh` has to provide.
pub fn peers(sides: &[Side]) -> Vec<&'static str> {
    if sides.contains(&Side::Java) { vec!["java", "hosts"] } else { vec!["hosts"] }
}

pub fn run(sides: &[Side], is_recorded: bool) -> Result<()> {
    let mut measured = Table::default();
    for &side in sides {
        let mut column = Column::begin();
        for row in &ROWS {
            let name = format!("{}, the leader {}", side.title(), row.title);
            let cell = row.measure(side).with_context(|| name.clone())?;
            eprintln!("{name}: {cell}");
            column.set(row, cell);
        }
        measured.set(side, column);
    }
    print!("{measured}");
    if is_recorded {
        measured.record(&workspace_root())?;
        pages::write(&workspace_root())?;
    }
    Ok(())
}
