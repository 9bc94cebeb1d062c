//! The load as text. Figures come first in a row, because names may be of any length.

use std::fmt::Write;

use admin_types::report::{Client, Figures, Load, PathRow};
use command_line::escape_controls;
use ops::reports::load::Answer;

const HEADINGS: [&str; 8] =
    ["READ/s", "WRITE/s", "IN B/s", "OUT B/s", "LIMIT/s", "CONNS", "WATCHES", "EPHEM"];
/// Each figure that the rows can be sorted by is still among these.
const NARROW_HEADINGS: [&str; 6] = ["READ/s", "WRITE/s", "  B/s", "LIMIT/s", "WATCHES", "EPHEM"];
/// In a narrower terminal, a wide row would end before the identity of its client.
const WIDE_MIN_COLUMNS: usize = 132;

/// One list: of servers, sessions, addresses, identities, subtrees or slow requests.
pub(super) struct List {
    pub name: &'static str,
    pub heading: Row,
    pub rows: Vec<Row>,
}

/// One line of a list, in two forms.
pub(super) struct Row {
    pub wide: String,
    /// For a narrow terminal: fewer figures, and then who the client is.
    pub narrow: String,
}

impl Row {
    pub fn text(&self, width: usize) -> &str {
        if width < WIDE_MIN_COLUMNS { &self.narrow } else { &self.wide }
    }
}

impl From<String> for Row {
    fn from(text: String) -> Self {
        Row { wide: text.clone(), narrow: text }
    }
}

/// An empty list is left out.
pub(super) fn render(lists: &[List], width: usize) -> String {
    let lists = lists.iter().filter(|list| !list.rows.is_empty());
    let lists = lists.map(|list| {
        let rows: Vec<&str> = list.rows.iter().map(|row| row.text(width)).collect();
        format!("{}\n{}", list.heading.text(width), rows.join("\n"))
    });
    lists.collect::<Vec<_>>().join("\n\n")
}

/// All servers, and the first `rows` of each other list.
pub(super) fn lists(answers: &[Answer], load: &Load, rows: usize) -> [List; 5] {
    let servers = answers.iter().map(|answer| {
        let id = answer.id.map_or("?".to_owned(), |id| id.to_string());
        match &answer.report {
            Ok(report) => {
                (Some(&report.load.total), format!("{id} {} {}", answer.address, report.mode))
            }
            Err(why) => (None, format!("{id} {} not shown: {why}", answer.address)),
        }
    });
    let sessions = load.sessions.iter().map(|row| {
        let Client { session, server, identities, port, .. } = &row.client;
        let wide =
            format!("{session} {} on {server} {}", endpoint(&row.client), identities.join(" "));
        let narrow = format!("{} {session} on {server} from port {port}", who(&row.client));
        (Some(&row.figures), Row { wide, narrow })
    });
    let addresses = load.addresses.iter().map(|row| (Some(&row.figures), row.address.clone()));
    let identities = load.identities.iter().map(|row| (Some(&row.figures), row.identity.clone()));
    let paths = load.paths.iter().filter(|row| !repeats_descendant(row, &load.paths));
    [
        list("SERVER", servers),
        list("SESSION", sessions.take(rows)),
        list("ADDRESS", addresses.take(rows)),
        list("IDENTITY", identities.take(rows)),
        list("SUBTREE", paths.map(|row| (Some(&row.figures), row.path.clone())).take(rows)),
    ]
}

pub(super) fn endpoint(client: &Client) -> String {
    client::Server { host: client.address.clone(), port: client.port }.to_string()
}

/// The client's address and identities.
pub(super) fn who(client: &Client) -> String {
    format!("{} {}", client.address, client.identities.join(" ")).trim_end().to_owned()
}

fn list<'a, Name: Into<Row>>(
    name: &'static str,
    rows: impl Iterator<Item = (Option<&'a Figures>, Name)>,
) -> List {
    let text = |cell: Option<f64>| cell.map_or("-".to_owned(), number);
    let row = |(figures, name): (Option<&Figures>, Name)| {
        let name: Row = name.into();
        let wide = figures.map_or([None; 8], cells);
        let [reads, writes, _, _, limited, _, watches, ephemerals] = wide;
        let bytes =
            figures.map(|figures| figures.bytes_in_per_second + figures.bytes_out_per_second);
        let narrow = [reads, writes, bytes, limited, watches, ephemerals];
        Row {
            wide: line(&wide.map(text), &HEADINGS, &name.wide),
            narrow: line(&narrow.map(text), &NARROW_HEADINGS, &name.narrow),
        }
    };
    let heading = Row {
        wide: format!("{}  {name}", HEADINGS.join(" ")),
        narrow: format!("{}  {name}", NARROW_HEADINGS.join(" ")),
    };
    List { name, heading, rows: rows.map(row).collect() }
}

fn line(cells: &[String], headings: &[&str], name: &str) -> String {
    let mut text = String::new();
    for (cell, heading) in cells.iter().zip(headings) {
        let _ = write!(text, "{cell:>width$} ", width = heading.len());
    }
    format!("{text} {}", escape_controls(name.trim_end()))
}

fn cells(figures: &Figures) -> [Option<f64>; 8] {
    [
        Some(figures.reads_per_second),
        Some(figures.writes_per_second),
        Some(figures.bytes_in_per_second),
        Some(figures.bytes_out_per_second),
        Some(figures.delayed_per_second + figures.refused_per_second),
        figures.connections.map(|count| count as f64),
        Some(figures.watches as f64),
        figures.ephemerals.map(|count| count as f64),
    ]
}

/// At most five characters.
pub(super) fn number(value: f64) -> String {
    match value {
        ..10.0 if value.fract() != 0.0 => format!("{value:.1}"),
        ..99_999.5 => format!("{value:.0}"),
        ..9_999_500.0 => format!("{:.0}k", value / 1e3),
        ..9_999_500_000.0 => format!("{:.0}M", value / 1e6),
        _ => format!("{:.0}G", value / 1e9),
    }
}

/// Whether all the load of a subtree is in one smaller subtree, which says more.
fn repeats_descendant(row: &PathRow, all: &[PathRow]) -> bool {
    all.iter().any(|other| {
        other.figures == row.figures
            && other.path.strip_prefix(&row.path).is_some_and(|rest| rest.starts_with('/'))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_fit_their_columns() {
        let values = [0.0, 0.4, 12.6, 99_999.0, 99_999.9, 2.5e7, 3e10];
        assert_eq!(values.map(number), ["0", "0.4", "13", "99999", "100k", "25M", "30G"]);
    }
}
