//! Bounds the work that runs at once.

use std::thread;

use axum::http::StatusCode;
use tokio::sync::oneshot;

use crate::api::error::{Error, Result};
use crate::{Access, Slot, Slots};

pub(crate) struct Jobs {
    pub writes: Slots,
    pub searches: Slots,
    pub undeletes: Slots,
    pub load_reports: Slots,
    exports: Slots,
}

impl Default for Jobs {
    fn default() -> Self {
        Jobs {
            writes: Slots::new(4, 2),
            searches: Slots::new(4, 2),
            undeletes: Slots::new(1, 0),
            load_reports: Slots::new(1, 0),
            exports: Slots::new(2, 2),
        }
    }
}

impl Jobs {
    /// An export lasts as long as its reader likes, so none waits for another.
    pub fn export(&self, access: &Access) -> Result<Slot> {
        self.exports.try_acquire(access).ok_or_else(|| {
            let text =
                "the limit of exports is reached, for this server or your address; retry later";
            Error::new(StatusCode::TOO_MANY_REQUESTS, text)
        })
    }
}

/// Runs a change to its end, also if its caller disconnects.
pub(crate) async fn to_completion(work: impl Future<Output = Result> + Send + 'static) -> Result {
    tokio::spawn(work).await.map_err(Error::internal)?
}

/// Runs long blocking work without occupying one of the admin server's few threads.
pub(crate) async fn on_thread<T: Send + 'static>(
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    let (done, result) = oneshot::channel();
    let thread = thread::Builder::new().name("api-job".to_owned());
    thread.spawn(move || drop(done.send(work()))).map_err(Error::internal)?;
    result.await.map_err(|_| Error::internal("the request failed; see the server's log"))?
}
