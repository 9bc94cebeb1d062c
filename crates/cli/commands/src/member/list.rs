//! The answer of `GET /members`, and its table.

use command_line::{Outcome, Output, escape_controls};
use serde::{Deserialize, Serialize};
use serde_json::json;

#[derive(Debug, Default, Deserialize, Serialize)]
pub(crate) struct List {
    /// The server that has answered.
    pub server: i64,
    pub standalone: bool,
    pub leader: Option<i64>,
    /// Whether a quorum is counted by groups and weights, or with an oracle.
    #[serde(default)]
    pub has_special_quorum: bool,
    pub reconfig_enabled: bool,
    pub config_version: String,
    pub tick_time: i64,
    pub init_limit: i64,
    pub sync_limit: i64,
    pub members: Vec<Member>,
}

#[derive(Debug, Default, Deserialize, Serialize)]
pub(crate) struct Member {
    pub id: i64,
    /// Its line in the server list.
    pub address: Option<String>,
    pub voter: bool,
    pub role: String,
    pub zxid: Option<String>,
    pub lag: Option<u64>,
    pub version: Option<String>,
    pub problem: Option<String>,
}

impl List {
    pub fn version(&self) -> u64 {
        u64::from_str_radix(self.config_version.trim_start_matches("0x"), 16).unwrap_or(0)
    }

    pub fn member(&self, id: i64) -> Option<&Member> {
        self.members.iter().find(|member| member.id == id)
    }
}

impl Member {
    /// A server that cannot be asked counts as up: the leader checks the quorum too.
    pub fn is_up(&self) -> bool {
        matches!(self.role.as_str(), "leader" | "follower" | "observer" | "unknown")
    }

    /// Host, quorum port and election port.
    pub fn peer_address(&self) -> &str {
        let peer = self.address.as_deref().unwrap_or_default().split(';').next();
        peer.and_then(|peer| peer.rsplit_once(':')).map_or("", |(address, _role)| address)
    }
}

pub(super) fn print(list: &List, output: Output) -> Outcome {
    output.result(table(list), &json!(list))?;
    note_problems(list, output);
    Ok(0)
}

pub(crate) fn note_problems(list: &List, output: Output) {
    for member in list.members.iter().filter(|_| !output.is_json) {
        member.problem.iter().for_each(|it| output.note(&format!("server {}: {it}", member.id)));
    }
}

pub(crate) fn table(list: &List) -> String {
    let cell = |text: Option<&str>| escape_controls(text.unwrap_or("-"));
    let mut rows =
        vec![["ID", "ROLE", "VOTER", "ZXID", "LAG", "VERSION", "ADDRESS"].map(String::from)];
    rows.extend(list.members.iter().map(|member| {
        [
            member.id.to_string(),
            cell(Some(&member.role)),
            cell(Some(if member.voter { "yes" } else { "no" })),
            cell(member.zxid.as_deref()),
            cell(member.lag.map(|lag| lag.to_string()).as_deref()),
            cell(member.version.as_deref()),
            cell(member.address.as_deref()),
        ]
    }));
    let width = |column: usize| rows.iter().map(|row| row[column].len()).max().unwrap_or(0);
    let line = |row: &[String; 7]| {
        let cells = row.iter().enumerate().map(|(at, cell)| format!("{cell:0$}  ", width(at)));
        cells.collect::<String>().trim_end().to_owned()
    };
    rows.iter().map(line).collect::<Vec<_>>().join("\n")
}
