//! Consistency checks of a client history against the order of the logs.

use std::collections::BTreeMap;

use proto::{ErrorCode, SessionId, Zxid};

use super::{Answer, Call, Node, Operation, Order, Seen, value_at, value_before};

/// The most lines reported: later findings mostly follow from the first.
const FINDINGS_MAX: usize = 20;

/// Part of each finding of [`stale_reads`].
pub const STALE_READ: &str = "a stale read";

/// What is demanded of the servers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Consistency {
    /// Oxkeeper's guarantee: the header of a read names exactly the state that it saw, and a sync
    /// sees everything that any client saw before.
    Exact,
    /// What the Java server promises. It takes the zxid before it reads, so that a read may see
    /// more; and a leader that has lost its followers answers syncs until it notices.
    Java,
}

/// Checks what each client recorded against the order of the logs. One line per contradiction.
pub fn check<'a>(
    order: &Order,
    clients: impl IntoIterator<Item = &'a [Operation]>,
    consistency: Consistency,
) -> Vec<String> {
    let clients: Vec<&[Operation]> = clients.into_iter().collect();
    let highest = Highest::of(&clients);
    let mut findings = Vec::new();
    for operations in clients {
        let mut client = Client { order, consistency, highest: &highest, floors: BTreeMap::new() };
        for operation in operations {
            if let Err(finding) = client.operation(operation) {
                findings.push(format!("{operation:?}: {finding}"));
            }
            if findings.len() >= FINDINGS_MAX {
                return findings;
            }
        }
    }
    findings
}

/// The strict check: a read sees all that any client was shown before the read was sent. That
/// includes other reads. [`check`] shows that a read's zxid names the state that it saw.
pub fn stale_reads<'a>(clients: impl IntoIterator<Item = &'a [Operation]>) -> Vec<String> {
    let clients: Vec<&[Operation]> = clients.into_iter().collect();
    let highest = Highest::of(&clients);
    let stale = |read: &Operation| {
        let known = highest.before(read.invoked_us);
        // A snapshot from Java may be named after the start of an epoch, which is no write.
        let is_stale = read.answer?.zxid < known && known.counter() > 0;
        is_stale.then(|| format!("{read:?}: {STALE_READ}, somebody had seen {known} before"))
    };
    let reads = clients.iter().copied().flatten().filter(|it| it.call == Call::Get);
    reads.filter_map(stale).take(FINDINGS_MAX).collect()
}

/// The highest zxid in any answer by the time it was given.
struct Highest(Vec<(u64, Zxid)>);

impl Highest {
    fn of(clients: &[&[Operation]]) -> Self {
        let operations = clients.iter().flat_map(|operations| operations.iter());
        let mut answers: Vec<(u64, Zxid)> = operations
            .filter_map(|operation| operation.answer)
            .map(|answer| (answer.at_us, answer.zxid))
            .collect();
        answers.sort_unstable();
        let mut highest = Zxid::ZERO;
        for (_, zxid) in &mut answers {
            highest = highest.max(*zxid);
            *zxid = highest;
        }
        Highest(answers)
    }

    fn before(&self, us: u64) -> Zxid {
        let after = self.0.partition_point(|(at_us, _)| *at_us < us);
        after.checked_sub(1).map_or(Zxid::ZERO, |last| self.0[last].1)
    }
}

struct Client<'a> {
    order: &'a Order,
    consistency: Consistency,
    highest: &'a Highest,
    /// What each session has seen: its next answer must not be older.
    floors: BTreeMap<SessionId, Zxid>,
}

impl Client<'_> {
    fn operation(&mut self, operation: &Operation) -> Result<(), String> {
        if operation.call.is_write() {
            self.write(operation)?;
        }
        let Some(answer) = operation.answer else { return Ok(()) };
        if !self.order.holds(answer.zxid) {
            return Err("the answer names a zxid that no transaction has".to_owned());
        }
        let floor = self.floors.entry(operation.session).or_default();
        if answer.zxid < *floor {
            return Err(format!("the session had seen {floor}"));
        }
        *floor = answer.zxid;
        match operation.call {
            Call::Sync if self.consistency == Consistency::Exact => {
                let known = self.highest.before(operation.invoked_us);
                if answer.zxid < known {
                    return Err(format!("somebody had seen {known} before this sync"));
                }
            }
            Call::Get => self.read(operation.node, answer)?,
            _ => {}
        }
        Ok(())
    }

    fn write(&self, operation: &Operation) -> Result<(), String> {
        let entry = match (self.order.entries(operation.session, operation.cxid), operation.answer)
        {
            ([entry], _) => *entry,
            ([], None) => return Ok(()),
            ([], Some(_)) => return Err("lost: it was answered, but no log has it".to_owned()),
            (entries, _) => return Err(format!("done more than once: {entries:?}")),
        };
        let known = self.highest.before(operation.invoked_us);
        if entry.zxid <= known {
            return Err(format!("it became {}, but {known} was known before", entry.zxid));
        }
        // Its session went on over another connection while it was in flight.
        if operation.answer.is_none() && entry.err == ErrorCode::SessionMoved.code() {
            return Ok(());
        }
        let before = value_before(self.order.timeline(operation.node), entry.zxid);
        let due = match (operation.call, before) {
            (Call::Create(_), Some(_)) => ErrorCode::NodeExists.code(),
            (Call::Set(_) | Call::Delete, None) => ErrorCode::NoNode.code(),
            _ => 0,
        };
        if entry.err != due {
            return Err(format!("became {entry:?}, where {before:?} was before"));
        }
        match operation.answer {
            Some(answer) if (answer.zxid, answer.err) != (entry.zxid, entry.err) => {
                Err(format!("answered otherwise than logged: {entry:?}"))
            }
            _ => Ok(()),
        }
    }

    fn read(&self, node: Node, answer: Answer) -> Result<(), String> {
        let timeline = self.order.timeline(node);
        let fits = |value: Option<u64>| match answer.err {
            0 => answer.value.is_some() && value == answer.value,
            _ => value.is_none() && answer.err == ErrorCode::NoNode.code(),
        };
        let at = value_at(timeline, answer.zxid);
        if fits(at) {
            return Ok(());
        }
        let mut later = timeline.range(answer.zxid..).map(|(_, value)| *value);
        if self.consistency == Consistency::Java && later.any(fits) {
            Ok(())
        } else {
            Err(format!("the node held {at:?} at that zxid"))
        }
    }
}

/// Whether watches fired once, for the first change, and before anything newer was shown.
pub fn watches<'a>(
    order: &Order,
    connections: impl IntoIterator<Item = &'a [Seen]>,
) -> Vec<String> {
    let connections = connections.into_iter();
    connections.filter_map(|seen| connection(order, seen).err()).take(FINDINGS_MAX).collect()
}

fn connection(order: &Order, seen: &[Seen]) -> Result<(), String> {
    let mut armed: BTreeMap<Node, Zxid> = BTreeMap::new();
    let due = |node: Node, since: Zxid| {
        let timeline = order.timeline(node);
        timeline.range(since.next()..).next().map(|(zxid, _)| *zxid)
    };
    for (at, seen) in seen.iter().enumerate() {
        match *seen {
            Seen::Event { zxid, node } => {
                let since = armed.remove(&node);
                let since =
                    since.ok_or_else(|| format!("packet {at}: {seen:?}, never asked for"))?;
                if due(node, since) != Some(zxid) {
                    let due = due(node, since);
                    return Err(format!("packet {at}: {seen:?} is not for {due:?}, after {since}"));
                }
            }
            Seen::Reply { zxid, armed: now } => {
                for (node, since) in &armed {
                    if let Some(due) = due(*node, *since).filter(|due| *due <= zxid) {
                        return Err(format!(
                            "packet {at}: {seen:?} comes before the event of node {node} at {due}"
                        ));
                    }
                }
                if let Some(node) = now {
                    armed.entry(node).or_insert(zxid);
                }
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use proto::{AclList, CreateKind, CreateTxn, Data, Txn};

    use super::*;

    const SESSION: SessionId = SessionId(7);
    const EXACT: Consistency = Consistency::Exact;

    fn create(value: &str) -> Txn {
        Txn::Create(CreateTxn {
            kind: CreateKind::Create { ephemeral: false },
            path: "/history/0".into(),
            data: Data::new(value.as_bytes()),
            acl: AclList::open(),
            parent_cversion: 1,
        })
    }

    fn set(value: &str) -> Txn {
        let path: Arc<str> = "/history/0".into();
        Txn::SetData { path, data: Data::new(value.as_bytes()), version: 1 }
    }

    /// Node 0 is created with 10 at zxid 1, refused at 2, set to 20 at 3. At 4 the session has
    /// moved.
    fn order() -> Order {
        let exists = Txn::Error { code: ErrorCode::NodeExists.code() };
        let moved = Txn::Error { code: ErrorCode::SessionMoved.code() };
        let txns = [(1, create("10")), (2, exists), (3, set("20")), (4, moved)];
        let record = |(number, txn)| (SESSION, number, Zxid(i64::from(number)), txn);
        Order::of(&txns.map(record))
    }

    fn operation(cxid: i32, call: Call, times_us: (u64, u64), answer: (i64, i32)) -> Operation {
        let ((invoked_us, at_us), (zxid, err)) = (times_us, answer);
        let answer = Some(Answer { at_us, zxid: Zxid(zxid), err, value: None });
        Operation { session: SESSION, cxid, node: 0, call, invoked_us, answer }
    }

    fn read(zxid: i64, value: u64) -> Operation {
        let mut read = operation(9, Call::Get, (50, 60), (zxid, 0));
        read.answer.as_mut().unwrap().value = Some(value);
        read
    }

    /// Everything as it should be.
    fn history() -> Vec<Operation> {
        vec![
            operation(1, Call::Create(10), (0, 10), (1, 0)),
            operation(2, Call::Create(11), (10, 20), (2, ErrorCode::NodeExists.code())),
            operation(3, Call::Set(20), (20, 30), (3, 0)),
            operation(4, Call::Sync, (30, 40), (3, 0)),
            read(3, 20),
        ]
    }

    #[track_caller]
    fn finds(history: &[Operation], text: &str) {
        let findings = check(&order(), [history], EXACT);
        assert!(findings.iter().any(|finding| finding.contains(text)), "{findings:#?}");
    }

    #[test]
    fn a_consistent_history_passes() {
        assert_eq!(check(&order(), [history().as_slice()], EXACT), [""; 0]);
        let mut unanswered = history();
        unanswered.iter_mut().for_each(|operation| operation.answer = None);
        unanswered.push(Operation { cxid: 99, ..unanswered[0] });
        unanswered.push(Operation { cxid: 4, ..unanswered[2] });
        assert_eq!(check(&order(), [unanswered.as_slice()], EXACT), [""; 0]);
    }

    #[test]
    fn inconsistent_histories_are_found() {
        finds(&[operation(8, Call::Set(1), (0, 1), (3, 0))], "lost");
        finds(&[operation(3, Call::Set(20), (0, 1), (2, 0))], "otherwise than logged");
        finds(&[operation(1, Call::Set(10), (0, 1), (1, 0))], "became");
        let moved = ErrorCode::SessionMoved.code();
        finds(&[operation(4, Call::Set(10), (0, 1), (4, moved))], "became");
        finds(&[read(3, 10)], "held Some(20)");
        finds(&[read(5, 20)], "no transaction has");
        finds(&[read(3, 20), read(1, 10)], "had seen 0x3");
        let old = operation(4, Call::Sync, (30, 40), (1, 0));
        finds(&[operation(3, Call::Set(20), (20, 29), (3, 0)), old], "had seen 0x3");
        let late = operation(1, Call::Create(10), (100, 110), (1, 0));
        finds(&[read(3, 20), late], "known before");
    }

    #[test]
    fn a_read_is_stale_only_after_a_later_state_was_shown() {
        let write = |at_us| [operation(3, Call::Set(20), (20, at_us), (3, 0))];
        let count = |other: &[Operation]| stale_reads([other, &[read(1, 10)]]).len();
        assert_eq!(count(&write(49)), 1);
        assert_eq!(count(&write(55)), 0);
        assert_eq!(count(&[operation(8, Call::Get, (0, 49), (3, 0))]), 1);
    }

    #[test]
    fn only_the_java_server_may_read_a_later_state() {
        let history = [read(1, 20)];
        assert_eq!(check(&order(), [&history[..]], Consistency::Java), [""; 0]);
        finds(&history, "held Some(10)");
    }

    #[test]
    fn watches_fire_once_and_before_the_data() {
        let reply = |zxid, armed| Seen::Reply { zxid: Zxid(zxid), armed };
        let event = |zxid| Seen::Event { zxid: Zxid(zxid), node: 0 };
        let findings = |seen: &[Seen]| watches(&order(), [seen]).concat();
        let good = [reply(1, Some(0)), reply(2, Some(0)), event(3), reply(3, Some(0))];
        assert_eq!(findings(&good), "");
        assert!(
            findings(&[reply(1, Some(0)), reply(3, None), event(3)]).contains("before the event")
        );
        assert!(findings(&[reply(1, Some(0)), event(2)]).contains("is not for"));
        assert!(findings(&[reply(1, Some(0)), event(3), event(3)]).contains("never asked for"));
    }
}
