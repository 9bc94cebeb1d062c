//! A procedure, and its text: `java java ox: start 1 2 3; write; kill 1 2`.

use std::fmt::{self, Display};
use std::str::FromStr;

use anyhow::{Context, Error, Result, ensure};
use testkit::ensemble::MyId;
use testkit::java::ServerKind;

use super::model::Model;

/// The servers that a step can name.
pub const SERVERS: [MyId; 5] = [1, 2, 3, 4, 5];

/// What an operator does. `docs/development/procedures.md` describes each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Start,
    Standalone,
    Stop,
    Kill,
    Write,
    Wipe,
    Move,
    Save,
    SaveLogFirst,
    SaveLogLast,
    Return,
    Restore,
    Voters,
    Reconfig,
    Slow,
    Fast,
    Cut,
}

pub const WORDS: [(Action, &str); 17] = [
    (Action::Start, "start"),
    (Action::Standalone, "standalone"),
    (Action::Stop, "stop"),
    (Action::Kill, "kill"),
    (Action::Write, "write"),
    (Action::Wipe, "wipe"),
    (Action::Move, "move"),
    (Action::Save, "save"),
    (Action::SaveLogFirst, "save-log-first"),
    (Action::SaveLogLast, "save-log-last"),
    (Action::Return, "return"),
    (Action::Restore, "restore"),
    (Action::Voters, "voters"),
    (Action::Reconfig, "reconfig"),
    (Action::Slow, "slow"),
    (Action::Fast, "fast"),
    (Action::Cut, "cut"),
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    pub action: Action,
    pub servers: Vec<MyId>,
}

impl Step {
    /// One step, but one for each server that starts: servers that start together race for the lead.
    pub fn staged(action: Action, servers: &[MyId]) -> Vec<Step> {
        match action {
            Action::Start => servers.iter().map(|id| Step { action, servers: vec![*id] }).collect(),
            _ => vec![Step { action, servers: servers.to_vec() }],
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Procedure {
    /// Of the servers from 1 on. The last one is also the kind of all further servers.
    pub kinds: Vec<ServerKind>,
    pub steps: Vec<Step>,
}

impl Procedure {
    pub fn kind(&self, id: MyId) -> ServerKind {
        self.kinds[usize::from(id).min(self.kinds.len()) - 1]
    }

    /// The same steps on servers of one kind.
    pub fn on(&self, kind: ServerKind) -> Procedure {
        Procedure { kinds: vec![kind], steps: self.steps.clone() }
    }

    /// Without the steps after the one with this index.
    pub fn up_to(&self, last: usize) -> Procedure {
        Procedure { kinds: self.kinds.clone(), steps: self.steps[..=last].to_vec() }
    }

    pub fn has(&self, action: Action) -> bool {
        self.steps.iter().any(|step| step.action == action)
    }

    /// The same servers, with those of `steps` that are possible where they stand.
    pub fn with_steps(&self, mut steps: Vec<Step>) -> Procedure {
        let mut model = Model::new(self);
        steps.retain(|step| model.apply(step).is_ok());
        Procedure { kinds: self.kinds.clone(), steps }
    }
}

impl Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (_, word) =
            WORDS.iter().find(|(action, _)| *action == self.action).ok_or(fmt::Error)?;
        f.write_str(word)?;
        self.servers.iter().try_for_each(|id| write!(f, " {id}"))
    }
}

impl Display for Procedure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kinds: Vec<String> = self.kinds.iter().map(ToString::to_string).collect();
        let are_starts = |a: &Step, b: &Step| a.action == Action::Start && b.action == a.action;
        let joined = |steps: &[Step]| {
            let servers = steps.iter().flat_map(|step| step.servers.clone()).collect();
            Step { action: steps[0].action, servers }.to_string()
        };
        let steps: Vec<String> = self.steps.chunk_by(are_starts).map(joined).collect();
        write!(f, "{}: {}", kinds.join(" "), steps.join("; "))
    }
}

impl FromStr for Procedure {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let (kinds, steps) = text.split_once(':').unwrap_or_default();
        let kinds = kinds.split_whitespace().map(str::parse).collect::<Result<Vec<_>, _>>()?;
        ensure!(!kinds.is_empty(), "a procedure begins with its servers, such as 'ox ox java:'");
        let steps = steps.split(';').map(parse_step).collect::<Result<Vec<_>>>()?.concat();
        let procedure = Procedure { kinds, steps };
        ensure!(
            !(procedure.has(Action::Cut) && procedure.has(Action::Reconfig)),
            "'cut' needs a proxy for each pair of servers, which 'reconfig' would bypass"
        );
        let mut model = Model::new(&procedure);
        procedure.steps.iter().try_for_each(|step| model.apply(step))?;
        Ok(procedure)
    }
}

fn parse_step(text: &str) -> Result<Vec<Step>> {
    let mut words = text.split_whitespace();
    let word = words.next().unwrap_or_default();
    let known = WORDS.iter().find(|(_, known)| *known == word);
    let (action, _) = known.with_context(|| format!("'{word}' is no step"))?;
    let mut servers = Vec::new();
    for word in words {
        let id = word.parse().ok().filter(|id| SERVERS.contains(id) && !servers.contains(id));
        servers.push(id.with_context(|| format!("'{word}' is none of {SERVERS:?}, or repeated"))?);
    }
    ensure!(servers.is_empty() == (*action == Action::Write), "only 'write' names no servers");
    Ok(Step::staged(*action, &servers))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn starts_are_staged_and_the_last_kind_goes_on() {
        let procedure: Procedure = "ox java: start 3 1; kill 1 3".parse().unwrap();
        let steps: Vec<String> = procedure.steps.iter().map(ToString::to_string).collect();
        assert_eq!(steps, ["start 3", "start 1", "kill 1 3"]);
        assert_eq!([1, 5].map(|id| procedure.kind(id)), [ServerKind::Ox, ServerKind::Java]);
    }

    #[test]
    fn a_wrong_text_gives_a_named_error() {
        for (text, error) in [
            ("start 1", "begins with its servers"),
            ("ox: jump 1", "'jump' is no step"),
            ("ox: start 6", "'6' is none of"),
            ("ox: wipe", "names no servers"),
            ("ox: start 1; wipe 1", "'wipe 1' needs a stopped server"),
            ("ox: return 1", "'return 1' needs a stopped server and a saved copy"),
            ("ox: start 4", "'start 4' needs a stopped voter"),
        ] {
            let found = text.parse::<Procedure>().unwrap_err().to_string();
            assert!(found.contains(error), "{text}: {found}");
        }
    }
}
