//! Closes all client connections of an I/O thread, when the server stops serving.

use std::sync::atomic::Ordering::Relaxed;

use peer::{ConnId, RequestBatch};

use crate::clients::io::thread::IoThread;

impl IoThread<'_> {
    /// Closes all client connections except those of four-letter words. The core has dropped their
    /// requests, so no replies are expected.
    pub(in crate::clients) fn disconnect_all(&mut self) {
        self.handler.to_core = RequestBatch::default();
        let clients = self.conns.values().filter(|conn| !conn.lifecycle.is_word());
        let clients: Vec<ConnId> = clients.map(|conn| conn.id).collect();
        clients.into_iter().for_each(|id| self.close(id));
        let unanswered = self.unanswered.forget_all();
        if let Some(audit) = &mut self.handler.audit {
            audit.disconnected_all();
        }
        self.shared.stats.in_process.fetch_sub(unanswered, Relaxed);
    }
}
