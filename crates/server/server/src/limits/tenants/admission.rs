//! Decides whether a connection's next request may proceed.

use std::collections::VecDeque;
use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use admin_types::limits::Resource;
use peer::ConnId;
use proto::{Id, OpCode, SessionId};
use tree::DataTree;

use super::charge::{Charge, NewWatch, charges};
use super::counts::{Hold, Members, Membership, NoRoom};
use super::limiter::Limiter;
use super::rate::Reservation;
use super::table::Table;
use crate::shared::Shared;

/// When a request is checked again whose fate depends on others in flight.
const UNDECIDED_RETRY_US: i64 = 1000;

/// The connection that asks.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Requester<'a> {
    pub(crate) conn: ConnId,
    /// The connection's session; 0 until it has one.
    pub(crate) session: SessionId,
    pub(crate) address: IpAddr,
    pub(crate) ids: &'a [Id],
}

/// Why a request does not proceed now. It may be offered again any number of times.
#[derive(Debug)]
pub(crate) enum Verdict {
    /// A rate is exceeded until `until_us`. `is_new` is set once for a request.
    Delay {
        until_us: i64,
        is_new: bool,
    },
    /// The decision needs the tree.
    WantsTree,
    Refuse(Excess),
}

/// The limit that would be exceeded.
#[derive(Debug)]
pub(crate) struct Excess {
    limiter: Arc<Limiter>,
    resource: Resource,
}

impl Excess {
    /// A key that identifies the limit, by which its events are counted together.
    pub(crate) fn limit(&self) -> impl std::hash::Hash {
        (&self.limiter.tenant, self.resource.name())
    }
}

impl fmt::Display for Excess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let max = self.limiter.limits[self.resource].unwrap_or_default();
        write!(f, "{} is at its limit of {max} {}", self.limiter.tenant, self.resource.name())
    }
}

/// One connection's use of limits. Dropping it releases everything.
#[derive(Debug, Default)]
pub(crate) struct ConnLimits {
    /// The session and number of identities for which `own` was looked up.
    bound_to: Option<(SessionId, usize)>,
    /// The limiters of the connection's address and identities.
    own: Vec<Arc<Limiter>>,
    memberships: Vec<Membership>,
    /// The request that is being admitted.
    next: Option<Ticket>,
    /// Requests with the core, by xid, whose replies must be charged or end a hold.
    in_flight: VecDeque<(i32, Ticket)>,
}

#[derive(Debug)]
struct Ticket {
    charges: Vec<Charge>,
    reservations: Vec<Reservation>,
    holds: Vec<Hold>,
    /// setWatches is charged, but neither delayed nor refused: its client could not tell.
    restores_watches: bool,
    is_admitted: bool,
}

impl ConnLimits {
    /// Finds the limiters of a connection that is new, or has a new session or identity.
    ///
    /// # Errors
    /// If one of them has no room for the connection.
    pub(crate) fn bind(&mut self, table: &Table, who: Requester<'_>) -> Result<(), Excess> {
        let state = Some((who.session, who.ids.len()));
        if self.bound_to == state {
            return Ok(());
        }
        self.bound_to = state;
        self.own = table.of_client(who.address, who.ids);
        self.memberships.iter().for_each(|membership| membership.set_session(who.session));
        self.own.iter().try_for_each(|limiter| join(&mut self.memberships, limiter, who))
    }

    /// Follows a change of the limits. An open connection stays, also above a new limit.
    pub(crate) fn rebind(&mut self, table: &Table, who: Requester<'_>) {
        let earlier = std::mem::replace(&mut self.own, table.of_client(who.address, who.ids));
        self.memberships.retain(|membership| {
            table
                .tenants
                .values()
                .any(|limiter| limiter.has_members() && membership.is_of(&limiter.counts))
        });
        for counts in self.own.iter().map(|limiter| &limiter.counts) {
            let is_known = earlier.iter().any(|limiter| Arc::ptr_eq(&limiter.counts, counts));
            if !is_known && !self.memberships.iter().any(|membership| membership.is_of(counts)) {
                self.memberships.extend(counts.join(who.conn, who.session, None));
            }
        }
        self.next
            .take_if(|ticket| ticket.charges.iter().any(|charge| !table.contains(&charge.limiter)));
    }

    /// The rate that delays the next request the longest.
    pub(crate) fn exceeded_rate(&self) -> Option<Excess> {
        let ticket = self.next.as_ref()?;
        let last = ticket.reservations.iter().max_by_key(|reservation| reservation.start_us)?;
        ticket.charges.iter().find_map(|Charge { limiter, .. }| {
            let Limiter { reads, writes, bytes, .. } = &**limiter;
            let rates =
                [(reads, Resource::Reads), (writes, Resource::Writes), (bytes, Resource::Bytes)];
            let is_it =
                |rate: &Option<_>| rate.as_ref().is_some_and(|rate| Arc::ptr_eq(rate, &last.rate));
            let (_, resource) = rates.into_iter().find(|(rate, _)| is_it(rate))?;
            Some(Excess { limiter: limiter.clone(), resource })
        })
    }

    /// Checks a request against all its limits. Rates come first, so that they also slow down a
    /// client whose requests are refused.
    ///
    /// # Errors
    /// What stands in the request's way.
    pub(crate) fn admit(
        &mut self,
        table: &Table,
        who: Requester<'_>,
        (op, body): (OpCode, &[u8]),
        (shared, tree): (&Shared, Option<&DataTree>),
        now_us: i64,
    ) -> Result<(), Verdict> {
        let is_new = self.next.is_none();
        let ticket = match &mut self.next {
            Some(ticket) if ticket.is_admitted => return Ok(()),
            Some(ticket) => ticket,
            none => match charges(table, &self.own, op, body) {
                charges if charges.is_empty() => return Ok(()),
                charges => none.insert(Ticket::reserve(charges, op, now_us)),
            },
        };
        let start_us = ticket.reservations.iter().map(|reservation| reservation.start_us).max();
        if let Some(until_us) =
            start_us.filter(|start_us| *start_us > now_us && !ticket.restores_watches)
        {
            return Err(Verdict::Delay { until_us, is_new });
        }
        ticket.reservations.drain(..).for_each(Reservation::consume);
        if !ticket.restores_watches {
            for charge in ticket.charges.iter().filter(|charge| charge.limiter.has_members()) {
                join(&mut self.memberships, &charge.limiter, who).map_err(Verdict::Refuse)?;
            }
            let counter = Counter { shared, tree, conn: who.conn, now_us };
            ticket.holds =
                counter.holds(&ticket.charges, &NewWatch::of(shared.dialect, op, body))?;
        }
        ticket.is_admitted = true;
        Ok(())
    }

    /// The request has been answered with `reply_bytes`, or has gone to the core (`None`).
    pub(crate) fn taken(&mut self, xid: i32, reply_bytes: Option<usize>, now_us: i64) {
        match (self.next.take(), reply_bytes) {
            (Some(ticket), Some(bytes)) => ticket.settle(bytes, now_us),
            (Some(ticket), None) => self.in_flight.push_back((xid, ticket)),
            (None, _) => {}
        }
    }

    /// Charges a write for each of `paths` afterwards, which delays the next requests.
    pub(crate) fn charge_writes(&self, table: &Table, paths: &[Arc<str>], now_us: i64) {
        let limiters = |path| self.own.iter().chain(table.of_path(path));
        for limiter in paths.iter().flat_map(|path| limiters(path.as_bytes())) {
            if let Some(rate) = &limiter.writes {
                rate.charge(1, now_us);
            }
        }
    }

    /// The core has answered the connection's oldest request.
    pub(crate) fn answered(&mut self, xid: i32, reply_bytes: usize, now_us: i64) {
        if let Some((_, ticket)) = self.in_flight.pop_front_if(|(oldest, _)| *oldest == xid) {
            ticket.settle(reply_bytes, now_us);
        }
    }
}

fn join(
    memberships: &mut Vec<Membership>,
    limiter: &Arc<Limiter>,
    who: Requester<'_>,
) -> Result<(), Excess> {
    if !memberships.iter().any(|membership| membership.is_of(&limiter.counts)) {
        let resource = Resource::Connections;
        let joined = limiter.counts.join(who.conn, who.session, limiter.limits[resource]);
        memberships.push(joined.ok_or_else(|| Excess { limiter: limiter.clone(), resource })?);
    }
    Ok(())
}

impl Ticket {
    fn reserve(charges: Vec<Charge>, op: OpCode, now_us: i64) -> Self {
        let amounts = charges.iter().flat_map(|Charge { limiter, usage, .. }| {
            let Limiter { reads, writes, bytes, .. } = &**limiter;
            [(reads, usage.reads), (writes, usage.writes), (bytes, usage.bytes_in)]
        });
        let reservations = amounts
            .filter(|(_, amount)| *amount > 0)
            .filter_map(|(rate, amount)| Some(rate.as_ref()?.reserve(amount, now_us)))
            .collect();
        let restores_watches = matches!(op, OpCode::SetWatches | OpCode::SetWatches2);
        Ticket { charges, reservations, holds: Vec::new(), restores_watches, is_admitted: false }
    }

    fn settle(self, reply_bytes: usize, now_us: i64) {
        for Charge { limiter, reply_share, .. } in &self.charges {
            if let Some(rate) = &limiter.bytes {
                rate.charge((reply_bytes as f64 * reply_share) as u64, now_us);
            }
            if self.restores_watches {
                limiter.counts.forget_bounds();
            }
        }
    }
}

/// Checks the limits of watches and ephemerals against what exists.
struct Counter<'a> {
    shared: &'a Shared,
    tree: Option<&'a DataTree>,
    conn: ConnId,
    now_us: i64,
}

impl Counter<'_> {
    fn holds(&self, charges: &[Charge], new: &[NewWatch<'_>]) -> Result<Vec<Hold>, Verdict> {
        let mut holds = Vec::new();
        for Charge { limiter, ephemerals, .. } in charges {
            if let Some(max) = limiter.limits[Resource::Ephemerals].filter(|_| *ephemerals > 0) {
                holds.push(self.hold_ephemerals(limiter, *ephemerals, max)?);
            }
            if let Some(max) = limiter.limits[Resource::Watches].filter(|_| !new.is_empty()) {
                holds.extend(self.hold_watches(limiter, new, max)?);
            }
        }
        Ok(holds)
    }

    fn hold_ephemerals(
        &self,
        limiter: &Arc<Limiter>,
        amount: u64,
        max: u64,
    ) -> Result<Hold, Verdict> {
        let tree = self.tree.ok_or(Verdict::WantsTree)?;
        self.hold(limiter, Resource::Ephemerals, amount, max, |subtree, members| match subtree {
            Some(subtree) => tree.ephemerals_in(subtree),
            None => members.values().map(|session| tree.ephemeral_count_of(*session)).sum(),
        })
    }

    fn hold_watches(
        &self,
        limiter: &Arc<Limiter>,
        new: &[NewWatch<'_>],
        max: u64,
    ) -> Result<Option<Hold>, Verdict> {
        let watches = self.shared.watches();
        let own = new.iter().filter(|watch| watch.is_within(limiter.subtree()));
        let amount = own.map(|watch| watch.count(&watches, self.conn)).sum();
        if amount == 0 {
            return Ok(None);
        }
        self.hold(limiter, Resource::Watches, amount, max, |subtree, members| match subtree {
            Some(subtree) => watches.watches_in(subtree),
            None => members.keys().map(|conn| watches.watch_count_of(conn.watcher())).sum(),
        })
        .map(Some)
    }

    fn hold(
        &self,
        limiter: &Arc<Limiter>,
        resource: Resource,
        amount: u64,
        max: u64,
        count: impl FnOnce(Option<&str>, &Members) -> usize,
    ) -> Result<Hold, Verdict> {
        let subtree = limiter.subtree();
        if subtree.is_some() {
            // Other servers and setWatches add to a subtree too, and its exact count is cheap.
            limiter.counts.forget_bounds();
        }
        let held = limiter.counts.hold(resource, amount, max, |members| count(subtree, members));
        held.map_err(|no_room| match no_room {
            NoRoom::Full => Verdict::Refuse(Excess { limiter: limiter.clone(), resource }),
            NoRoom::Undecided => {
                Verdict::Delay { until_us: self.now_us + UNDECIDED_RETRY_US, is_new: false }
            }
        })
    }
}
