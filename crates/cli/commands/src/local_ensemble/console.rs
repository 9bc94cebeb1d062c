//! Draws the status table of the local ensemble.

use super::member::{Member, Status};

/// The status table. On a terminal it is redrawn in place; otherwise it is printed whenever
/// a role changes.
pub(super) struct Console {
    is_terminal: bool,
    shown: Vec<Status>,
    /// Whether the table is directly above the line that is being typed.
    is_in_place: bool,
}

impl Console {
    pub(super) fn new(is_terminal: bool) -> Self {
        Console { is_terminal, shown: Vec::new(), is_in_place: false }
    }

    pub(super) fn show(&mut self, members: &mut [Member]) {
        let now: Vec<Status> = members.iter_mut().map(Member::status).collect();
        if !self.differs(&now) {
            return;
        }
        let mut text = String::new();
        if self.is_in_place {
            // Save the cursor and move to the top of the table.
            text += &format!("\x1b7\x1b[{}A\r", now.len() + 1);
        }
        text += &format!("  {:<8}{:<18}{:<12}{}\x1b[K\n", "server", "clients", "role", "zxid");
        for Status { id, port, role, zxid } in &now {
            let address = format!("127.0.0.1:{port}");
            let line = format!("  {id:<8}{address:<18}{role:<12}{zxid}");
            text += &match role.as_str() {
                "leader" => format!("\x1b[1m{line}\x1b[0m\x1b[K\n"),
                _ => format!("{line}\x1b[K\n"),
            };
        }
        text += if self.is_in_place { "\x1b8" } else { "> " };
        if !self.is_terminal {
            text = plain(&text);
        }
        self.shown = now;
        self.is_in_place = self.is_terminal;
        logging::print(&text);
    }

    /// Without a terminal every change would be a new table, so only roles count.
    fn differs(&self, now: &[Status]) -> bool {
        if self.is_terminal {
            return self.shown != now;
        }
        let roles = |list: &[Status]| list.iter().map(|one| one.role.clone()).collect::<Vec<_>>();
        roles(&self.shown) != roles(now)
    }

    pub(super) fn print(&self, text: &str) {
        logging::print(&format!("{text}\n"));
    }

    /// The user pressed Return, so the table has scrolled up.
    pub(super) fn line_was_typed(&mut self) {
        self.is_in_place = false;
    }

    /// Forces the next `show` to print the table.
    pub(super) fn invalidate(&mut self) {
        self.shown.clear();
    }
}

/// Removes the prompt and the escape sequences.
fn plain(text: &str) -> String {
    let mut text = text.trim_end_matches("> ").to_owned();
    for sequence in ["\x1b[K", "\x1b[1m", "\x1b[0m"] {
        text = text.replace(sequence, "");
    }
    text + "\n"
}
