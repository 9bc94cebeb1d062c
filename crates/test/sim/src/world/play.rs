//! Runs scripted schedules, without randomness.

use peer::Input;
use proto::jute::Put;
use proto::{CreateMode, OpCode, ServerId};
use zab::Defect;

use super::World;
use super::event::Event;
use super::reconfig;
use crate::client::{ClientRequest, WatchKind};
use crate::rng::Rng;
use crate::schedule::{ClientAction, Fact, Failure, Line, Step};
use crate::{Knobs, Report};

/// How long a condition is waited for, ticks.
const WAIT_TIMEOUT_TICKS: i64 = 150;

/// Why a step cannot be done, or what is not as expected.
type Done = Result<(), String>;

impl World {
    pub(crate) fn scripted(knobs: Knobs) -> Self {
        let mut world = World::with(0, Rng::fixed(), knobs, true);
        // Servers start only when the schedule starts them.
        world.left_down = world.ids();
        world
    }

    pub(crate) fn play(
        mut self,
        lines: &[Line],
        mut defect: Option<Defect>,
    ) -> Result<Vec<String>, Failure> {
        for line in lines {
            self.note(format_args!("──── {}", line.text));
            if let Some(defect) = defect.take_if(|_| line.step.is_trouble()) {
                defect.plant();
            }
            let done = self.take(&line.step);
            let broken = self.invariants.violation.as_ref().map(ToString::to_string);
            if let Some(why) = broken.or(done.err()) {
                return Err(line.failed(why, self.trace.into_lines()));
            }
        }
        let report = self.finish_schedule();
        match (report.violation, lines.last()) {
            (Some(violation), Some(last)) => {
                let why = format!("afterwards, {violation}");
                Err(last.failed(why, report.trace))
            }
            _ => Ok(report.trace),
        }
    }

    /// Releases all holds, heals all faults and restores randomness: nothing may be wrong or
    /// missing.
    fn finish_schedule(mut self) -> Report {
        self.note(format_args!("──── the end"));
        self.release_holds(None);
        self.rng = Rng::new(0);
        self.left_down.clear();
        for client in 0..self.clients.len() {
            self.clients[client].home = None;
            self.schedule(0, Event::Client(client));
        }
        self.verify_after_faults()
    }

    fn take(&mut self, step: &Step) -> Done {
        match step {
            Step::Start(ids) => ids.iter().try_for_each(|id| self.start_one(*id))?,
            Step::Elect(leader, followers) => {
                for id in followers.iter().chain([leader]) {
                    if self.left_down.contains(id) {
                        self.start_one(*id)?;
                    }
                }
                self.wait(|world| {
                    let follows = |id: &ServerId| world.is_fact(&Fact::Follows(*id, *leader));
                    world.is_fact(&Fact::Leads(*leader, None)) && followers.iter().all(follows)
                })?;
            }
            Step::Crash { server, power } => {
                self.must_run(*server)?;
                self.left_down.push(*server);
                self.crash(*server, *power, 0);
            }
            Step::Wipe(id) => {
                self.must_run(*id)?;
                self.left_down.push(*id);
                self.lose_disk(*id, 0);
            }
            Step::Damage(id, damage) => {
                self.must_be_down(*id)?;
                self.damage(*id, *damage).then_some(()).ok_or("there is no such file")?;
            }
            Step::Swap(id) => {
                self.must_be_down(*id)?;
                self.swap_disk(*id).then_some(()).ok_or("it has no ensemble id")?;
            }
            Step::BackUp => self.back_up_all(),
            Step::Restore(id) => {
                self.must_be_down(*id)?;
                self.restore(*id, true).then_some(()).ok_or("it has no backup")?;
            }
            Step::Diverge(id) => {
                self.must_run(*id)?;
                self.diverge(*id);
            }
            Step::Recover(id) => {
                self.must_be_down(*id)?;
                self.machine(*id).disk.recover()?;
            }
            Step::AcceptLoss(id) => {
                self.must_be_down(*id)?;
                self.invariants.forget_disk(*id);
                self.machine(*id).disk.accept_data_loss()?;
            }
            Step::Cut(pairs) => self.network.blocked.extend(pairs.iter().copied()),
            Step::Resend(from, to) => {
                let vote = self.network.last_votes.get(&(*from, *to)).ok_or("it has sent none")?;
                self.network.votes.insert((*from, *to), vote.clone());
                self.vote_arrives(*from, *to);
            }
            Step::Reset(id) => {
                for link in self.network.links_of(*id) {
                    self.close_link(link);
                }
            }
            Step::Heal => {
                let blocked: Vec<_> = self.network.blocked.iter().copied().collect();
                self.heal(&blocked);
            }
            Step::Sicken(id, gray) => self.sicken(*id, *gray),
            Step::Cure(id) => self.cure(*id),
            Step::Pause(ms, ids) => ids.iter().for_each(|id| self.pause(*id, *ms)),
            Step::Hold(point) => self.holds.close(*point),
            Step::Release(point) => self.release_holds(*point),
            Step::Transfer { at, target, is_leaving } => {
                self.request_transfer(*at, *target, *is_leaving)
            }
            Step::CloseSession { client, at } => {
                self.feed(*at, Input::CloseSession(self.clients[*client].session))
            }
            Step::Access { is_enabled } => self.set_access_control(*is_enabled),
            Step::Snapshot(id) => self.feed(*id, Input::SnapshotWanted),
            Step::Move { client, to } => self.move_client(*client, *to),
            Step::MoveSilently { client, to } => {
                self.clients[*client].home = Some(*to);
                self.clients[*client].disconnect();
            }
            Step::Send(client, actions) => {
                actions.iter().try_for_each(|action| self.send_on(*client, action))?;
            }
            Step::Client(client, actions) => {
                for action in actions {
                    self.send_on(*client, action)?;
                    self.wait(|world| world.is_fact(&Fact::Answered(*client)))?;
                }
            }
            Step::Run(ms) => _ = self.run_until(self.now_ms + ms, |_| false),
            Step::RunUntil(condition) => self.wait(|world| world.is(condition))?,
            Step::Within(ms, condition) => self.wait_for(*ms, |world| world.is(condition))?,
            Step::Expect(condition) if self.is(condition) => {}
            Step::Expect(_) => return Err(format!("it is not so: {}", self.roles())),
        }
        Ok(())
    }

    fn start_one(&mut self, id: ServerId) -> Done {
        self.must_be_down(id)?;
        self.left_down.retain(|down| *down != id);
        self.start(id);
        Ok(())
    }

    fn must_be_down(&self, id: ServerId) -> Done {
        self.left_down.contains(&id).then_some(()).ok_or_else(|| format!("server {id} runs"))
    }

    fn must_run(&self, id: ServerId) -> Done {
        let runs = self.running().contains(&id);
        runs.then_some(()).ok_or_else(|| format!("server {id} does not run"))
    }

    fn wait(&mut self, done: impl Fn(&World) -> bool) -> Done {
        self.wait_for(WAIT_TIMEOUT_TICKS * self.knobs.tick_ms, done)
    }

    fn wait_for(&mut self, timeout_ms: i64, done: impl Fn(&World) -> bool) -> Done {
        let is_done = self.run_until(self.now_ms + timeout_ms, done);
        is_done.then_some(()).ok_or_else(|| format!("never happens: {}", self.roles()))
    }

    fn move_client(&mut self, client: usize, to: ServerId) {
        let it = &mut self.clients[client];
        if it.home.replace(to).is_none() {
            self.schedule(0, Event::Client(client));
        } else if let Some(conn) = it.conn {
            self.close_connection(client, conn);
        }
    }

    fn send_on(&mut self, client: usize, action: &ClientAction) -> Done {
        self.wait(|world| world.is_fact(&Fact::Connected(client)))?;
        let request_spec = match action {
            ClientAction::Create(path) => ClientRequest::create(path, CreateMode::Persistent),
            ClientAction::Own(path) => ClientRequest::create(path, CreateMode::Ephemeral),
            ClientAction::Read(path) => {
                let mut body = Vec::new();
                body.put_string(Some(path));
                body.put_bool(false);
                ClientRequest::plain(OpCode::GetData, body)
            }
            ClientAction::Watch(path) => {
                let mut body = Vec::new();
                body.put_string(Some(path));
                body.put_bool(true);
                let watch = Some(WatchKind::Exist(path.clone()));
                ClientRequest { watch, ..ClientRequest::plain(OpCode::Exists, body) }
            }
            ClientAction::Sync => ClientRequest::sync(),
            ClientAction::Close => {
                self.clients[client].is_leaving = true;
                ClientRequest::plain(OpCode::CloseSession, Vec::new())
            }
            ClientAction::List(voters) => {
                reconfig::request_spec(voters.iter().map(|id| (*id, true)))
            }
        };
        let xid = self.clients[client].next_xid();
        self.ask(client, xid, request_spec);
        Ok(())
    }
}
