//! What `oxkeeper member recover` reads and writes. The directories must be locked.

use proto::{ServerId, Zxid};
use storage::{Salvage, State};
use zab::Recovery;
use zab::disk::Durable;
use zab::election::HistoryEnd;
use zab::history::Position;
use zab::integrity::{Cause, Integrity, Recovered, RepairReason};
use zab::wire::Status;

use crate::state::StateStore;
use crate::{Files, Loaded, MemberOptions, OpenError, Scope};

impl Files {
    /// The status of a stopped member. A damaged history ends where it can no longer be read.
    ///
    /// # Errors
    /// When the files are inaccessible.
    pub fn member_status(&self) -> Result<Status, OpenError> {
        let mut files = self.clone();
        files.recovery.may_end_early = true;
        let (loaded, readable) = match files.load_or_end(Scope::Everything) {
            Ok(loaded) if loaded.recovered.last_zxid < Zxid::ZERO => (None, Zxid::ZERO),
            Ok(loaded) => {
                let last = loaded.restored.last_zxid;
                (Some(loaded), last)
            }
            Err((error, readable)) if error.is_damage() => (None, readable),
            Err((error, _)) => return Err(error.into()),
        };
        let mut store = StateStore::open(self)?;
        let mut member = self.damaged(&store, readable);
        member.position.last = readable;
        let mut status = Status::default();
        if let Some(loaded) = &loaded {
            store.reconcile(readable)?;
            match self.inspect(&store, loaded, false, MemberOptions::default()) {
                Ok(found) => member = found,
                Err(error) if error.is_damage() => {}
                Err(error) => return Err(error),
            }
            let digests = loaded.tree.digest_log().chain(loaded.tree.current_digest());
            status.digests = digests.rev().map(|at| (at.zxid, at.digest)).collect();
            status.digest_differs = loaded.tree.digest_differs();
        }
        let Recovered { position, integrity, ensemble, copy_of, .. } = member;
        let (accepted, history_end) = (position.accepted, position.history_end());
        Ok(Status { integrity, accepted, history_end, ensemble, copy_of, ..status })
    }

    /// Makes the readable history here that of `recovery`. Epoch and id change in one write.
    ///
    /// # Errors
    /// When the files are inaccessible.
    pub fn lead_recovery(&self, recovery: Recovery) -> Result<(), OpenError> {
        let mut loaded = match self.load_unless_damaged()? {
            Some(loaded) => loaded,
            None => {
                self.accept_data_loss(true)?;
                self.load(Scope::Everything)?
            }
        };
        if loaded.tree.digest_differs() {
            self.write_snapshot(&mut loaded, &mut Salvage::new(&*self.vfs, &self.dirs))?;
        }
        let (last, epoch) = (loaded.restored.last_zxid, recovery.epoch());
        let member = Recovered {
            position: Position { accepted: epoch, current: epoch, last, committed: Zxid::ZERO },
            integrity: Integrity::Intact,
            ensemble: Some(recovery.ensemble()),
            ..Recovered::default()
        };
        let mut store = StateStore::open(self)?;
        let state = State { durable: last, repairs: store.state().repairs, ..State::default() };
        Ok(store.write_member(member, state)?)
    }

    /// Gives up the vote of this member until it has the history of the recovered server `source`.
    ///
    /// # Errors
    /// When the files are inaccessible.
    pub fn join_recovery(&self, source: ServerId, recovery: Recovery) -> Result<(), OpenError> {
        let mut store = StateStore::open(self)?;
        let mut member = self.damaged(&store, Zxid::ZERO);
        // With an id of another origin, the member would keep waiting for this decision.
        member.ensemble = member.ensemble.filter(|id| recovery.is_origin_of(Some(*id)));
        let cause = Cause::Recovered(source, recovery.epoch());
        let reason = RepairReason { cause, had: HistoryEnd::default() };
        member.note(Durable::RepairBegun(reason));
        Ok(store.write_member(member, store.state())?)
    }

    fn load_unless_damaged(&self) -> Result<Option<Loaded>, OpenError> {
        match self.load(Scope::Everything) {
            Ok(loaded) => Ok((loaded.recovered.last_zxid >= Zxid::ZERO).then_some(loaded)),
            Err(error) if error.is_damage() => Ok(None),
            Err(error) => Err(error.into()),
        }
    }
}
