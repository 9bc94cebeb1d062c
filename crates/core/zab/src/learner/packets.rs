//! Handling of the packets from the leader, by phase.

use proto::{Zxid, planted};

use super::machine::{Learner, Phase};
use super::{Ended, Kind, Output};
use crate::PeerMisbehaved;
use crate::disk::DiskCommand;
use crate::wire::{FromLeader, FromLearner, ProposedTxn};

impl Learner {
    pub(super) fn receive(&mut self, packet: FromLeader) -> Result<(), PeerMisbehaved> {
        let streaming = self.phase >= Phase::Synchronizing;
        let is_serving = self.serves();
        match (self.phase, packet) {
            (Phase::Introducing, FromLeader::LeaderInfo { epoch, protocol_version, extension }) => {
                if let Some(extension) = extension {
                    self.negotiate(extension)?;
                }
                return self.promise(epoch, protocol_version);
            }
            // An untrusted history is discarded before the leader's is appended.
            (Phase::Waiting, FromLeader::Diff { .. }) if self.own.is_none() => {
                self.truncate(Zxid::ZERO)
            }
            (Phase::Waiting, FromLeader::Diff { .. }) => self.synchronize_from(self.received),
            (Phase::Waiting, FromLeader::Trunc { zxid }) if zxid > self.received => {
                return Err(PeerMisbehaved::TruncBeyondLog { last: self.received, got: zxid });
            }
            (Phase::Waiting, FromLeader::Trunc { zxid }) => match self.committed_after(zxid) {
                Some(committed) => self.end(Ended::LeaderLacks(committed)),
                None => self.truncate(zxid),
            },
            (Phase::Waiting, FromLeader::Snap { zxid }) => {
                self.phase = Phase::Receiving;
                self.staged_snapshot = Some(zxid);
                self.unmatched = self.committed_after(zxid);
                self.outputs.push_back(Output::ReceiveSnapshot { zxid });
            }
            (Phase::Synchronizing, FromLeader::NewLeader { epoch, config }) => {
                if epoch != self.epoch {
                    return Err(PeerMisbehaved::WrongEpoch { expected: self.epoch, got: epoch });
                }
                if let Some(committed) = self.unmatched {
                    self.end(Ended::LeaderLacks(committed));
                    return Ok(());
                }
                self.remember_leaders_config(config)?;
                self.newleader();
            }
            (Phase::Complete, FromLeader::UpToDate) => self.up_to_date(),
            (_, FromLeader::Proposal(txn)) if streaming && self.takes_proposals() => {
                return self.propose(txn);
            }
            (_, FromLeader::Commit { zxid }) if streaming && self.takes_proposals() => {
                return self.commit(zxid);
            }
            (Phase::Serving, FromLeader::Logged { zxid }) if self.kind == Kind::Follower => {
                if zxid > self.received {
                    return Err(PeerMisbehaved::LoggedUnknownZxid {
                        last: self.received,
                        got: zxid,
                    });
                }
                self.logged_by_leader = zxid;
                self.commit_early();
            }
            (_, FromLeader::CommitAndActivate { zxid, designated_leader }) if streaming => {
                self.commit(zxid)?;
                self.activate(zxid, designated_leader);
            }
            (_, FromLeader::Inform(txn)) if streaming && self.kind == Kind::Observer => {
                return self.inform(txn);
            }
            (_, FromLeader::InformAndActivate { txn, designated_leader })
                if streaming && self.kind == Kind::Observer =>
            {
                let zxid = txn.zxid;
                self.inform(txn)?;
                self.activate(zxid, designated_leader);
            }
            (_, FromLeader::Ping { zxid }) if streaming => {
                // Before UPTODATE a PING is only a keepalive: Java's leader takes the first answer
                // for the ACK of NEWLEADER.
                if is_serving {
                    self.outputs.push_back(Output::Pinged { zxid });
                }
            }
            (_, FromLeader::Revalidate { session, valid, record }) if is_serving => {
                self.outputs.push_back(Output::Revalidated { session, valid, record });
            }
            (_, FromLeader::Sync) if is_serving => self.outputs.push_back(Output::Synced),
            (_, FromLeader::ReadBarrier) if is_serving => {
                self.outputs.push_back(Output::ReadBarrierConfirmed)
            }
            (_, FromLeader::Transfer(message)) if is_serving => self.on_transfer(message),
            (phase, packet) => {
                let kind = packet.to_packet().kind;
                return Err(PeerMisbehaved::UnexpectedPacket { kind, during: during(phase) });
            }
        }
        Ok(())
    }

    pub(super) fn snapshot_received(&mut self, digest: i64) {
        if self.phase != Phase::Receiving {
            return;
        }
        let Some(zxid) = self.staged_snapshot else { return };
        if self.join.snapshot.is_some_and(|(at, stated)| at == zxid && stated != digest) {
            return self.end(Ended::WrongSnapshot(zxid));
        }
        planted!(SnapshotInPlace => self.submit_to_disk(DiskCommand::InstallSnapshot { zxid, upto: zxid, origin: self.join.origin }));
        self.in_snapshot = zxid;
        self.synchronize_from(zxid);
    }

    /// The last transaction that was known here as committed, if it is after `zxid`.
    pub(super) fn committed_after(&self, zxid: Zxid) -> Option<Zxid> {
        // A snapshot of Java's may be named after the start of an epoch, which is no transaction.
        self.own.map(|own| own.committed).filter(|known| *known > zxid && known.counter() > 0)
    }

    /// Whether the snapshot already holds `zxid`. A Java leader begins to queue proposals before it
    /// decides where its snapshot ends.
    fn is_repeated(&self, zxid: Zxid) -> bool {
        self.phase == Phase::Synchronizing && zxid <= self.in_snapshot
    }

    fn truncate(&mut self, to: Zxid) {
        self.truncating = true;
        self.durable = to;
        self.submit_to_disk(DiskCommand::Truncate { to });
        self.synchronize_from(to);
    }

    /// The history up to `base` is the leader's.
    fn synchronize_from(&mut self, base: Zxid) {
        self.phase = Phase::Synchronizing;
        self.received = base;
        self.committed = base;
    }

    /// An observer is synchronized by proposals and commits, and informed afterwards.
    fn takes_proposals(&self) -> bool {
        self.kind == Kind::Follower || !self.serves()
    }

    fn propose(&mut self, txn: ProposedTxn) -> Result<(), PeerMisbehaved> {
        if self.is_repeated(txn.zxid) {
            return Ok(());
        }
        let mut is_next = txn.zxid.follows(self.received, self.limits.initial_counter);
        planted!(NoContiguityCheck => is_next = true);
        if !is_next {
            return Err(PeerMisbehaved::ProposalOutOfOrder { last: self.received, got: txn.zxid });
        }
        self.remember_proposed_config(&txn)?;
        self.received = txn.zxid;
        self.unmatched.take_if(|committed| *committed == txn.zxid);
        self.uncommitted.push_back(txn.zxid);
        if self.kind == Kind::Follower {
            self.to_ack.push_back(txn.zxid);
        }
        if self.serves() {
            self.unwritten.sent(txn.zxid, self.last_heard_ms);
        }
        self.submit_to_disk(DiskCommand::Append(txn));
        planted!(ProposalAckedEarly => self.acknowledge());
        Ok(())
    }

    /// A commit names the oldest proposal that is not committed, in every phase. With cumulative
    /// ACKs it also commits those before it.
    fn commit(&mut self, zxid: Zxid) -> Result<(), PeerMisbehaved> {
        if self.is_repeated(zxid) {
            return Ok(());
        }
        while self.cumulative_acks
            && self.uncommitted.pop_front_if(|before| *before < zxid).is_some()
        {}
        let expected = self.uncommitted.front().copied();
        if expected != Some(zxid) {
            return Err(PeerMisbehaved::CommitOutOfOrder { expected, got: zxid });
        }
        self.uncommitted.pop_front();
        self.committed = self.committed.max(zxid);
        // The ACK of NEWLEADER covers transactions that arrive committed.
        if self.phase == Phase::Synchronizing {
            while self.to_ack.pop_front_if(|waiting| *waiting <= zxid).is_some() {}
        }
        self.apply();
        Ok(())
    }

    fn inform(&mut self, txn: ProposedTxn) -> Result<(), PeerMisbehaved> {
        let zxid = txn.zxid;
        self.propose(txn)?;
        self.commit(zxid)
    }

    fn up_to_date(&mut self) {
        self.phase = Phase::Serving;
        self.was_established = true;
        self.activate_leaders_config();
        self.outputs.push_back(Output::Established { epoch: self.epoch });
        self.send_packet(FromLearner::Ack { zxid: self.epoch.start() });
        self.apply();
        self.outputs.push_back(Output::Serve);
    }
}

fn during(phase: Phase) -> &'static str {
    match phase {
        Phase::Connecting | Phase::Introducing => "instead of LEADERINFO",
        Phase::Promising => "before ACKEPOCH",
        Phase::Waiting => "instead of DIFF, TRUNC or SNAP",
        Phase::Receiving => "inside of a snapshot",
        Phase::Synchronizing => "during synchronization",
        Phase::CompletingHistory | Phase::CompletingEpoch => "before the ACK of NEWLEADER",
        Phase::Complete => "instead of UPTODATE",
        Phase::Serving | Phase::Ended => "during broadcast",
    }
}
