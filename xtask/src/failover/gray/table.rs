//! The figures. A run replaces only the columns that it has measured.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fmt, fs, io};

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use super::Side;
use super::rows::{ROWS, Row};
use crate::bench::machine::Machine;

const FILE: &str = "docs/development/benchmarks/gray.json";

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Table(BTreeMap<Side, Column>);

#[derive(Serialize, Deserialize)]
pub(super) struct Column {
    /// Its date, commit and machine.
    run: String,
    /// By the name of the row.
    cells: BTreeMap<String, String>,
}

impl Column {
    pub fn begin() -> Self {
        let Machine { processor, processors, memory_gib, system, date, commit, .. } =
            Machine::here();
        let run = format!(
            "{date}, commit {commit}: {processor}, {processors} cores, {memory_gib} GiB, {system}"
        );
        Column { run, cells: BTreeMap::new() }
    }

    pub fn set(&mut self, row: &Row, cell: String) {
        self.cells.insert(row.name.to_owned(), cell);
    }
}

impl Table {
    pub fn set(&mut self, side: Side, column: Column) {
        self.0.insert(side, column);
    }

    pub fn record(self, root: &Path) -> Result<()> {
        let mut recorded = Table::read(root)?;
        recorded.0.extend(self.0);
        let text = serde_json::to_string_pretty(&recorded)? + "\n";
        fs::write(root.join(FILE), text).with_context(|| format!("cannot write {FILE}"))
    }

    fn read(root: &Path) -> Result<Self> {
        match fs::read(root.join(FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Table::default()),
            bytes => serde_json::from_slice(&bytes.with_context(|| format!("cannot read {FILE}"))?)
                .with_context(|| format!("{FILE} is damaged; restore it with git checkout")),
        }
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "| the leader |")?;
        for side in self.0.keys() {
            write!(f, " {} |", side.title())?;
        }
        writeln!(f, "\n| --- |{}", " ---: |".repeat(self.0.len()))?;
        for row in &ROWS {
            write!(f, "| {} |", row.title)?;
            for column in self.0.values() {
                write!(
                    f,
                    " {} |",
                    column.cells.get(row.name).map_or("not measured", String::as_str)
                )?;
            }
            writeln!(f)?;
        }
        writeln!(
            f,
            "\nThe time until a client of each healthy server writes again, in one run with default settings.\n"
        )?;
        for (side, column) in &self.0 {
            writeln!(f, "- {}: {}.", side.title(), column.run)?;
        }
        Ok(())
    }
}

/// The recorded table, as a section of the page on failover.
pub fn section(root: &Path) -> Result<String> {
    Ok(format!(
        "\n## The leader is alive but useless\n\n<!-- The figures are in {FILE}. -->\n\n\
         `cargo xtask failover --benchmark --gray --record`; see [the method](README.md#gray-failures).\n\n{}",
        Table::read(root)?
    ))
}
