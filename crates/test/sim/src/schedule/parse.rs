//! Parses a schedule into steps. Errors name their line.

use peer::LinearizableReads;
use proto::ServerId;
use zab::Epoch;
use zab::wire::PacketKind;

use super::{ClientAction, Condition, Fact, Failure, Line, Step};
use crate::Knobs;
use crate::drive::Damage;
use crate::world::{Gray, Point};

/// Reads a whole schedule.
pub(super) fn parse(text: &str) -> Result<(Knobs, Vec<Line>), Failure> {
    let mut knobs = Knobs::faultless();
    let mut lines = Vec::new();
    for (at, text) in text.lines().enumerate() {
        let words: Vec<&str> = text.split('#').next().unwrap_or("").split_whitespace().collect();
        if words.is_empty() {
            continue;
        }
        let (number, text) = (at + 1, text.trim().to_owned());
        let understood = match words[..] {
            ["set", knob, value] if lines.is_empty() => set(&mut knobs, knob, value),
            _ => Parser(&knobs)
                .step(&words)
                .map(|step| lines.push(Line { number, text: text.clone(), step })),
        };
        if understood.is_none() {
            let why = "not understood".to_owned();
            return Err(Failure { line: number, step: text, why, trace: Vec::new() });
        }
    }
    Ok((knobs, lines))
}

fn set(knobs: &mut Knobs, knob: &str, value: &str) -> Option<()> {
    match knob {
        "voters" => knobs.voters = value.parse().ok()?,
        "observers" => knobs.observers = value.parse().ok()?,
        "observer_masters" => knobs.observer_masters = value.parse().ok()?,
        "read_only_clients" => knobs.read_only_clients = value.parse().ok()?,
        "local_sessions" => knobs.local_sessions = value.parse().ok()?,
        "hierarchical" => knobs.hierarchical = value.parse().ok()?,
        "java_like" => knobs.java_like = value.parse().ok()?,
        "linearizable_reads" if value == "true" => {
            knobs.linearizable_reads = LinearizableReads::All;
            knobs.strict_reads = LinearizableReads::All;
        }
        "strict_reads" if value == "true" => knobs.strict_reads = LinearizableReads::All,
        "keep_clients" => knobs.keep_clients = value.parse().ok()?,
        "reuses_xids" => knobs.reuses_xids = value.parse().ok()?,
        "needs_all_voters" => knobs.needs_all_voters = value.parse().ok()?,
        "oracle" => knobs.oracle = value.parse().ok()?,
        "autocreate" => knobs.autocreate = value.parse().ok()?,
        "tick_ms" => knobs.tick_ms = value.parse().ok()?,
        "heartbeat_timeout_ms" => knobs.heartbeat_timeout_ms = value.parse().ok()?,
        "session_timeout_ms" => knobs.session_timeout_ms = Some(value.parse().ok()?),
        "stall_detection" => knobs.stall_detection = value.parse().ok()?,
        "delay_max_ms" => knobs.delay_max_ms = value.parse().ok()?,
        "clients" => knobs.clients = value.parse().ok()?,
        "counter_max" => knobs.counter_max = value.parse().ok()?,
        "reconfig" => knobs.reconfig = value.parse().ok()?,
        "force_snapshot" => knobs.force_snapshot = value.parse().ok()?,
        "epoch_wait_max_ms" => knobs.epoch_wait_max_ms = Some(value.parse().ok()?),
        "read_only_after_ms" => knobs.read_only_after_ms = Some(value.parse().ok()?),
        _ => return None,
    }
    Some(())
}

/// Knows which servers and clients there are.
struct Parser<'a>(&'a Knobs);

impl Parser<'_> {
    fn step(&self, words: &[&str]) -> Option<Step> {
        Some(match words {
            ["start", ids @ ..] => Step::Start(self.servers(ids)?),
            ["elect", leader, followers @ ..] => {
                Step::Elect(self.server(leader)?, self.servers(followers)?)
            }
            ["crash", id, how @ ("kill" | "power")] => {
                Step::Crash { server: self.server(id)?, power: *how == "power" }
            }
            ["wipe", id] => Step::Wipe(self.server(id)?),
            ["damage", id, kind] => {
                let (_, damage) = Damage::ALL.iter().find(|(name, _)| name == kind)?;
                Step::Damage(self.server(id)?, *damage)
            }
            ["swap", id] => Step::Swap(self.server(id)?),
            ["back-up"] => Step::BackUp,
            ["restore", id] => Step::Restore(self.server(id)?),
            ["diverge", id] => Step::Diverge(self.server(id)?),
            ["recover", id] => Step::Recover(self.server(id)?),
            ["accept-data-loss", id] => Step::AcceptLoss(self.server(id)?),
            ["cut", way] => Step::Cut(vec![self.one_way(way)?]),
            ["cut", id, others @ ..] => {
                let id = self.server(id)?;
                let both_ways = |other: ServerId| [(id, other), (other, id)];
                Step::Cut(self.servers(others)?.into_iter().flat_map(both_ways).collect())
            }
            ["resend", way] => self.one_way(way).map(|(from, to)| Step::Resend(from, to))?,
            ["reset", id] => Step::Reset(self.server(id)?),
            ["heal"] => Step::Heal,
            ["sick", id, kind] => {
                let (_, gray) = Gray::ALL.iter().find(|(name, _)| name == kind)?;
                Step::Sicken(self.server(id)?, *gray)
            }
            ["cure", id] => Step::Cure(self.server(id)?),
            ["pause", ms, ids @ ..] => Step::Pause(ms.parse().ok()?, self.servers(ids)?),
            ["within", ms, what @ ..] => Step::Within(ms.parse().ok()?, self.condition(what)?),
            ["hold", at @ ..] => Step::Hold(self.point(at)?),
            ["release"] => Step::Release(None),
            ["release", at @ ..] => Step::Release(Some(self.point(at)?)),
            ["transfer", at, "to", target] => Step::Transfer {
                at: self.server(at)?,
                target: Some(self.server(target)?),
                is_leaving: false,
            },
            ["transfer", at, "leaving"] => {
                Step::Transfer { at: self.server(at)?, target: None, is_leaving: true }
            }
            ["close", "client", client, "at", id] => {
                Step::CloseSession { client: self.client(client)?, at: self.server(id)? }
            }
            ["access", how @ ("enable" | "disable")] => {
                Step::Access { is_enabled: *how == "enable" }
            }
            ["snapshot", id] => Step::Snapshot(self.server(id)?),
            ["client", client, "at", id] => {
                Step::Move { client: self.client(client)?, to: self.server(id)? }
            }
            ["client", client, "silently", "at", id] => {
                Step::MoveSilently { client: self.client(client)?, to: self.server(id)? }
            }
            ["client", client, "send", what @ ..] => {
                Step::Send(self.client(client)?, self.actions(what)?)
            }
            ["client", client, what @ ..] => {
                Step::Client(self.client(client)?, self.actions(what)?)
            }
            ["run", "until", what @ ..] => Step::RunUntil(self.condition(what)?),
            ["run", ms] => Step::Run(ms.parse().ok()?),
            ["expect", what @ ..] => Step::Expect(self.condition(what)?),
            _ => return None,
        })
    }

    fn condition(&self, words: &[&str]) -> Option<Condition> {
        let (wanted, words) = match words {
            ["not", rest @ ..] => (false, rest),
            all => (true, all),
        };
        let fact = match words {
            ["held", at @ ..] => Fact::Held(self.point(at)?),
            ["client", client, "connected"] => Fact::Connected(self.client(client)?),
            ["client", client, "has", "connected", count, "times"] => {
                Fact::Connections(self.client(client)?, count.parse().ok()?)
            }
            ["client", client, "has", "heard", count, "events"] => {
                Fact::Events(self.client(client)?, count.parse().ok()?)
            }
            ["client", client, "refused"] => Fact::Refused(self.client(client)?),
            ["client", client, "answered"] => Fact::Answered(self.client(client)?),
            [id, "leads"] => Fact::Leads(self.server(id)?, None),
            [id, "leads", "epoch", epoch] => {
                Fact::Leads(self.server(id)?, Some(Epoch(epoch.parse().ok()?)))
            }
            [id, "looks"] => Fact::Looks(self.server(id)?),
            [id, "is", "intact"] => Fact::Intact(self.server(id)?),
            [id, "follows", leader] => Fact::Follows(self.server(id)?, self.server(leader)?),
            [ids @ .., "serve" | "serves"] => Fact::Serve(self.servers(ids)?),
            [ids @ .., "have" | "has", path] => Fact::Have(self.servers(ids)?, (*path).to_owned()),
            _ => return None,
        };
        Some(Condition { fact, wanted })
    }

    fn point(&self, words: &[&str]) -> Option<Point> {
        Some(match words {
            ["log", id] => Point::Log(self.server(id)?),
            ["epoch", id] => Point::Epoch(self.server(id)?),
            [kind, way] => {
                let kind = *PacketKind::ALL.iter().find(|known| known.to_string() == *kind)?;
                let (from, to) = self.one_way(way)?;
                Point::Message { kind, from, to }
            }
            _ => return None,
        })
    }

    /// `1>2`
    fn one_way(&self, text: &str) -> Option<(ServerId, ServerId)> {
        let (from, to) = text.split_once('>')?;
        Some((self.server(from)?, self.server(to)?))
    }

    fn servers(&self, words: &[&str]) -> Option<Vec<ServerId>> {
        let ids: Option<Vec<_>> = words.iter().map(|word| self.server(word)).collect();
        ids.filter(|ids| !ids.is_empty())
    }

    fn server(&self, word: &str) -> Option<ServerId> {
        let there_are = 1..=self.0.voters + self.0.observers;
        word.parse().ok().filter(|id| there_are.contains(id)).map(ServerId)
    }

    fn actions(&self, words: &[&str]) -> Option<Vec<ClientAction>> {
        Some(match words {
            ["create", paths @ ..] => {
                paths.iter().map(|path| ClientAction::Create((*path).to_owned())).collect()
            }
            ["own", path] => vec![ClientAction::Own((*path).to_owned())],
            ["read", path] => vec![ClientAction::Read((*path).to_owned())],
            ["watch", path] => vec![ClientAction::Watch((*path).to_owned())],
            ["sync"] => vec![ClientAction::Sync],
            ["close"] => vec![ClientAction::Close],
            ["list", ids @ ..] if self.0.reconfig => vec![ClientAction::List(self.servers(ids)?)],
            _ => return None,
        })
    }

    fn client(&self, word: &str) -> Option<usize> {
        word.parse().ok().filter(|client| *client < self.0.clients)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_not_understood_is_named() {
        for step in ["start 4", "crash 1", "expect 1 sleeps", "hold NEWS 1>2", "set voters 5"] {
            let text = format!("# a story\nstart 1 2 3\n\n{step}   # no\n");
            let failure = parse(&text).expect_err(step);
            assert_eq!((failure.line, failure.why.as_str()), (4, "not understood"), "{step}");
        }
    }
}
