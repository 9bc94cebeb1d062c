//! The speed of the disk, on which every write of a benchmark depends.

use std::io::Write as _;
use std::time::Instant;

use anyhow::{Context, Result};

use super::median;

/// Prints the median time of one fdatasync in the temporary folder, where the servers keep their data.
pub fn print_sync_time() -> Result<()> {
    let micros = fdatasync_us().context("cannot time fdatasync")?;
    eprintln!("fdatasync of 1 KiB takes {micros:.0} us");
    Ok(())
}

fn fdatasync_us() -> std::io::Result<f64> {
    let mut file = tempfile::NamedTempFile::new()?;
    let mut times_us = Vec::new();
    for _ in 0..200 {
        file.write_all(&[7; 1024])?;
        let start = Instant::now();
        file.as_file().sync_data()?;
        times_us.push(start.elapsed().as_secs_f64() * 1e6);
    }
    Ok(median(times_us))
}
