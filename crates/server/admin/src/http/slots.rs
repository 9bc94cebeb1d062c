//! Bounds work that runs at once, so that no caller can take it all.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::Value;
use server::control::{Grant, Source};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::{JoinError, spawn_blocking};

use super::route_error::{RouteError, json_response};
use crate::authorization::access::Access;

/// Who holds slots.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Holder {
    pub(crate) source: Source,
    /// Why the caller is an administrator, if it is one.
    pub(crate) grant: Option<Grant>,
}

/// Slots that all callers share, and more that only administrators get.
#[derive(Debug)]
pub struct Slots {
    shared: Arc<Semaphore>,
    reserved: Arc<Semaphore>,
    shared_count: usize,
    per_address: usize,
    by_holder: Mutex<HashMap<Holder, Weak<Semaphore>>>,
}

/// A slot, which is free again when this is dropped.
#[derive(Debug)]
pub struct Slot {
    _permits: [OwnedSemaphorePermit; 2],
}

impl Slots {
    /// One address holds at most half of the `shared` slots, and an administrator as many as there
    /// are shared ones.
    pub fn new(shared: usize, reserved: usize) -> Self {
        Slots {
            shared: Arc::new(Semaphore::new(shared)),
            reserved: Arc::new(Semaphore::new(reserved)),
            shared_count: shared,
            per_address: shared.div_ceil(2),
            by_holder: Mutex::default(),
        }
    }

    /// Lets one address hold fewer than half.
    pub(crate) fn per_address(self, count: usize) -> Self {
        Slots { per_address: count, ..self }
    }

    /// A slot, if one is free for this caller.
    pub fn try_acquire(&self, access: &Access) -> Option<Slot> {
        self.try_acquire_for(access.holder())
    }

    /// Waits for a slot. Callers take turns, however many requests each has waiting.
    pub async fn acquire(&self, access: &Access) -> Slot {
        self.acquire_for(access.holder()).await
    }

    /// Runs `work` on a thread of the pool. It keeps its slot if the caller disconnects.
    pub(crate) async fn run_blocking<T: Send + 'static>(
        &self,
        access: &Access,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        let slot = self.acquire(access).await;
        spawn_blocking(move || {
            let _slot = slot;
            work()
        })
        .await
    }

    /// Runs `work` on a thread of the pool, and responds with its JSON or its error.
    pub(crate) async fn answer(
        &self,
        access: &Access,
        work: impl FnOnce() -> Result<Value, RouteError> + Send + 'static,
    ) -> Response {
        let failed = |error| Err(RouteError::new(StatusCode::INTERNAL_SERVER_ERROR, error));
        let outcome = self.run_blocking(access, work).await.unwrap_or_else(failed);
        outcome.map(|body| json_response(&body)).into_response()
    }

    fn try_acquire_for(&self, holder: Holder) -> Option<Slot> {
        let own = self.allowance(holder).try_acquire_owned().ok()?;
        let reserved = || holder.grant.and_then(|_| self.reserved.clone().try_acquire_owned().ok());
        let slot = self.shared.clone().try_acquire_owned().ok().or_else(reserved)?;
        Some(Slot { _permits: [own, slot] })
    }

    async fn acquire_for(&self, holder: Holder) -> Slot {
        let own = self.allowance(holder).acquire_owned().await;
        let slot = tokio::select! {
            biased;
            slot = self.shared.clone().acquire_owned() => slot,
            slot = self.reserved.clone().acquire_owned(), if holder.grant.is_some() => slot,
        };
        Slot { _permits: [own, slot].map(|permit| permit.expect("no semaphore is ever closed")) }
    }

    /// The semaphore that bounds one holder. It exists while the holder has a slot or waits for
    /// one.
    fn allowance(&self, holder: Holder) -> Arc<Semaphore> {
        let mut by_holder = self.by_holder.lock().unwrap_or_else(PoisonError::into_inner);
        by_holder.get(&holder).and_then(Weak::upgrade).unwrap_or_else(|| {
            by_holder.retain(|_, allowance| allowance.strong_count() > 0);
            let count = if holder.grant.is_some() { self.shared_count } else { self.per_address };
            let allowance = Arc::new(Semaphore::new(count));
            by_holder.insert(holder, Arc::downgrade(&allowance));
            allowance
        })
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;
    use std::pin::pin;
    use std::task::{Context, Waker};

    use super::*;

    fn holder(host: u8, grant: Option<Grant>) -> Holder {
        Holder { source: IpAddr::from([192, 0, 2, host]).into(), grant }
    }

    fn take_all(slots: &Slots, holder: Holder) -> Vec<Slot> {
        std::iter::from_fn(|| slots.try_acquire_for(holder)).collect()
    }

    #[test]
    fn strangers_leave_room_for_each_other_and_for_administrators() {
        let slots = Slots::new(8, 2);
        let held = [(1, None), (2, None), (3, None), (1, Some(Grant::SuperUser))]
            .map(|(host, grant)| take_all(&slots, holder(host, grant)));
        assert_eq!(held.each_ref().map(Vec::len), [4, 4, 0, 2]);
        drop(held);
        let held =
            [Grant::Token, Grant::SuperUser].map(|grant| take_all(&slots, holder(1, Some(grant))));
        assert_eq!(held.each_ref().map(Vec::len), [8, 2]);
        assert_eq!(slots.by_holder.lock().unwrap().len(), 2);
    }

    #[test]
    fn a_caller_with_many_requests_does_not_get_ahead_of_another() {
        let slots = Slots::new(1, 0);
        let context = &mut Context::from_waker(Waker::noop());
        let first = slots.try_acquire_for(holder(1, None));
        let mut second = pin!(slots.acquire_for(holder(1, None)));
        let mut other = pin!(slots.acquire_for(holder(2, None)));
        assert!(
            second.as_mut().poll(context).is_pending() && other.as_mut().poll(context).is_pending()
        );
        drop(first);
        assert!(second.poll(context).is_pending() && other.poll(context).is_ready());
    }
}
