//! Lays out rows of text in columns.

use command_line::escape_controls;

/// Each row has one cell for each title.
pub fn table(titles: &[&str], rows: impl IntoIterator<Item = Vec<String>>) -> String {
    let mut all = vec![Vec::from_iter(titles.iter().map(|title| (*title).to_owned()))];
    all.extend(rows.into_iter().map(|row| row.iter().map(|cell| escape_controls(cell)).collect()));
    let width =
        |column: usize| all.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let widths = Vec::from_iter((0..titles.len()).map(width));
    let line = |row: &Vec<String>| {
        let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:width$}  "));
        cells.collect::<String>().trim_end().to_owned()
    };
    Vec::from_iter(all.iter().map(line)).join("\n")
}
