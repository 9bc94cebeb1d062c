//! Draws a procedure from a seed: an opening, a few of an operator's tasks, and a start of all voters.

use conformance::rng::Rng;
use testkit::ensemble::MyId;
use testkit::java::ServerKind::{Java, Ox};

use super::model::Model;
use super::steps::{Action, Procedure, SERVERS, Step};

/// The procedure of a seed, with a mix of Oxkeeper and Java among the first three servers.
pub fn generate(seed: u64) -> Procedure {
    let mut rng = Rng::new(seed);
    let mut kinds = vec![Ox, Java, rng.number(&[Ox, Java])];
    kinds.rotate_left(rng.below(3));
    let procedure = Procedure { kinds, steps: Vec::new() };
    let uses_reconfig = rng.chance(300);
    let mut operator = Operator { rng, uses_reconfig, model: Model::new(&procedure), procedure };
    operator.open();
    for _ in 0..2 + operator.rng.below(3) {
        operator.task();
    }
    operator.start_stopped();
    operator.procedure
}

struct Operator {
    rng: Rng,
    /// Changes the list with `reconfig` instead of restarts. No link can be cut then.
    uses_reconfig: bool,
    model: Model,
    procedure: Procedure,
}

impl Operator {
    fn open(&mut self) {
        match self.rng.weighted(&[14, 2, 2, 2]) {
            0 => {}
            1 => self.step(Action::Voters, &SERVERS),
            2 => {
                let id = self.one_voter();
                self.run_standalone(id);
            }
            _ => {
                // The first boot of an image makes each host an ensemble of one.
                for id in [1, 2, 3] {
                    self.step(Action::Voters, &[id]);
                    self.step(Action::Start, &[id]);
                    self.write(200);
                    self.step(Action::Stop, &[id]);
                }
                self.step(Action::Voters, &[1, 2, 3]);
            }
        }
        self.start_stopped();
        self.write(1000);
    }

    fn task(&mut self) {
        match self.rng.weighted(&[3, 2, 3, 3, 3, 3, 2, 2, 1, 2]) {
            0 => {
                // It stays away during the next task.
                let id = self.one_voter();
                self.take_down(&[id]);
            }
            1 => {
                let ids = self.some_voters();
                self.restart(&ids);
            }
            2 => self.change_disks(Action::Wipe),
            3 => self.change_disks(Action::Move),
            4 => self.change_disks(Action::Return),
            5 => self.change_disks(Action::Restore),
            6 => self.interlude(),
            7 => self.resize(),
            8 => {
                let (slow, restarted) = (self.some_voters(), self.one_voter());
                self.step(Action::Slow, &slow);
                self.write(1000);
                self.restart(&[restarted]);
                self.step(Action::Fast, &slow);
            }
            _ if self.uses_reconfig => self.resize(),
            _ => {
                let ids = self.some_voters();
                self.step(Action::Cut, &ids);
            }
        }
        self.write(700);
    }

    fn change_disks(&mut self, action: Action) {
        let ids = self.some_voters();
        if matches!(action, Action::Return | Action::Restore) {
            self.save(action, &ids);
        }
        let is_outage = self.rng.chance(300);
        let away = self.one_voter();
        if !is_outage && !ids.contains(&away) && self.rng.chance(500) {
            self.take_down(&[away]);
            self.write(500);
        }
        self.take_down(&if is_outage { self.model.running() } else { ids.clone() });
        if action == Action::Return && self.rng.chance(400) {
            self.step(Action::Wipe, &ids);
        }
        self.step(action, &ids);
        if self.rng.chance(700) {
            self.start(&ids);
        }
        if is_outage || ids.iter().any(|id| !self.model.is_running(*id)) {
            self.start_stopped();
        }
        // What a server has brought along may only matter in the next election.
        if self.rng.chance(400) {
            let ids = self.some_voters();
            self.restart(&ids);
        }
    }

    /// Copies for a later `action`, which then grow old. Those of an earlier task may do.
    fn save(&mut self, action: Action, ids: &[MyId]) {
        if ids.iter().all(|id| self.model.has_copy(*id)) && self.rng.chance(500) {
            return;
        }
        let ways = [Action::Save, Action::SaveLogFirst, Action::SaveLogLast];
        let weights = if action == Action::Return { [2, 2, 1] } else { [1, 0, 0] };
        let way = ways[self.rng.weighted(&weights)];
        self.step(way, ids);
        self.write(800);
        if self.rng.chance(300) {
            let ids = self.some_voters();
            self.restart(&ids);
        }
    }

    fn interlude(&mut self) {
        let id = self.one_voter();
        let is_outage = self.rng.chance(800);
        self.take_down(&if is_outage { self.model.running() } else { vec![id] });
        if self.rng.chance(500) {
            self.step(Action::Move, &[id]);
        }
        self.run_standalone(id);
        self.start_stopped();
    }

    fn run_standalone(&mut self, id: MyId) {
        self.step(Action::Standalone, &[id]);
        self.write(900);
        self.take_down(&[id]);
    }

    /// Changes the list by one server while the others serve, or by any number during an outage.
    fn resize(&mut self) {
        let old = self.model.voters().to_vec();
        let is_rolling = self.uses_reconfig || self.rng.chance(600);
        let sizes: &[usize] = match old.len() {
            3 if is_rolling => &[4],
            3 => &[1, 5],
            5 if is_rolling => &[4],
            4 => &[3, 5],
            _ => &[3],
        };
        let new = &SERVERS[..self.rng.number(sizes)];
        let leaving: Vec<MyId> = old.iter().copied().filter(|id| !new.contains(id)).collect();
        let is_rolling = is_rolling && old.len().abs_diff(new.len()) == 1;
        if is_rolling && self.uses_reconfig {
            return self.reconfig(new);
        }
        self.take_down(if is_rolling { &leaving } else { &old });
        self.step(Action::Voters, new);
        for id in self.shuffled(&self.model.running()) {
            self.restart(&[id]);
        }
        self.start_stopped();
    }

    fn reconfig(&mut self, new: &[MyId]) {
        self.start_stopped();
        if new.len() > self.model.voters().len() {
            self.step(Action::Voters, new);
            self.start_stopped();
        }
        self.step(Action::Reconfig, new);
    }

    fn restart(&mut self, ids: &[MyId]) {
        self.take_down(ids);
        self.write(500);
        self.start(ids);
    }

    fn take_down(&mut self, ids: &[MyId]) {
        let running = Vec::from_iter(ids.iter().copied().filter(|id| self.model.is_running(*id)));
        if !running.is_empty() {
            let action = self.rng.number(&[Action::Stop, Action::Kill]);
            self.step(action, &running);
        }
    }

    fn start_stopped(&mut self) {
        let voters = self.model.voters().to_vec();
        self.start(&voters);
    }

    /// Starts those that are stopped, in any order.
    fn start(&mut self, ids: &[MyId]) {
        for id in self.shuffled(ids) {
            if !self.model.is_running(id) {
                self.step(Action::Start, &[id]);
                self.write(400);
            }
        }
    }

    fn write(&mut self, permille: usize) {
        let has_written = self.procedure.steps.last().is_some_and(|it| it.action == Action::Write);
        if !has_written && !self.model.running().is_empty() && self.rng.chance(permille) {
            self.step(Action::Write, &[]);
        }
    }

    fn step(&mut self, action: Action, servers: &[MyId]) {
        let step = Step { action, servers: servers.to_vec() };
        self.model.apply(&step).expect("only possible steps are drawn");
        self.procedure.steps.push(step);
    }

    fn one_voter(&mut self) -> MyId {
        self.rng.number(self.model.voters())
    }

    /// One voter, a majority, or all.
    fn some_voters(&mut self) -> Vec<MyId> {
        let voters = self.model.voters().to_vec();
        let count = self.rng.number(&[1, 1, voters.len() / 2 + 1, voters.len()]);
        let mut ids = self.shuffled(&voters)[..count].to_vec();
        ids.sort_unstable();
        ids
    }

    fn shuffled(&mut self, ids: &[MyId]) -> Vec<MyId> {
        let mut left = ids.to_vec();
        ids.iter().map(|_| left.remove(self.rng.below(left.len()))).collect()
    }
}

#[cfg(test)]
mod tests {
    use regex_lite::Regex;

    use super::super::steps::WORDS;
    use super::*;

    /// The seeds of the release gate.
    fn drawn() -> Vec<Procedure> {
        (1..=300).map(generate).collect()
    }

    #[test]
    fn a_seed_gives_one_mixed_procedure_that_its_text_repeats() {
        for (seed, procedure) in (1..).zip(drawn()) {
            assert_eq!(generate(seed).to_string().parse::<Procedure>().unwrap(), procedure);
            assert!(procedure.kinds.contains(&Ox) && procedure.kinds.contains(&Java));
        }
    }

    #[test]
    fn every_step_is_drawn() {
        let drawn = drawn();
        for (action, word) in WORDS {
            assert!(drawn.iter().filter(|it| it.has(action)).count() >= 10, "{word}");
        }
    }

    /// Each pattern is written for the servers A, B and C, in any order.
    #[test]
    fn the_situations_of_the_kept_procedures_are_drawn() {
        let patterns = [
            "DOWN 1 2 3; move A; standalone A; write; DOWN A; start",
            "KINDS.*save A; write; DOWN A; restore A; start A; (write; )?DOWN",
            "DOWN 1 2 3; wipe (A B|B A); start A; (write; start B|start B); write; start C",
            "DOWN C; (write; )?DOWN A; move A; start A",
            "save-log-first 1 2 3; (write; )?DOWN 1 2 3; return 1 2 3; start",
            "start 1; stop 1; voters 2; start 2; stop 2; voters 3; start 3; stop 3; voters 1 2 3",
        ];
        let text = |procedure: &Procedure| {
            let steps = Vec::from_iter(procedure.steps.iter().map(ToString::to_string));
            format!("{:?} {}", procedure.kinds, steps.join("; "))
        };
        let texts: Vec<String> = drawn().iter().map(text).collect();
        for pattern in patterns {
            let for_order = |[a, b, c]: [usize; 3]| {
                let mut kinds = ["Java"; 3];
                kinds[a - 1] = "Ox";
                let named = [("A", a), ("B", b), ("C", c)].into_iter();
                named
                    .fold(pattern.to_owned(), |it, (name, id)| it.replace(name, &id.to_string()))
                    .replace("DOWN", "(stop|kill)")
                    .replace("KINDS", &kinds.join(", "))
            };
            let orders = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];
            let regex = Regex::new(&orders.map(for_order).join("|")).unwrap();
            let seeds = (1..).zip(&texts).filter(|(_, it)| regex.is_match(it)).map(|(it, _)| it);
            let seeds: Vec<u64> = seeds.collect();
            println!("{pattern}: seeds {seeds:?}");
            assert!(!seeds.is_empty(), "{pattern}");
        }
    }
}
