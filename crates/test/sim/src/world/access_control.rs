//! Switches access control on all servers at once, as a transaction would. No role has a grant, so it
//! decides only who takes part, and which passwords sessions get.

use peer::Input;
use peer::auth::Rules;
use proto::ServerId;
use rbac::{Document, Mode, SessionKey, Table};

use super::World;

impl World {
    pub(super) fn set_access_control(&mut self, is_enabled: bool) {
        self.is_access_enabled = Some(is_enabled);
        for id in self.ids() {
            if let Some(server) = &self.machines[&id].server {
                self.install_access_control(id, server.peer.rules());
                self.feed(id, Input::Timeout);
            }
        }
    }

    pub(super) fn install_access_control(&self, id: ServerId, rules: &Rules) {
        let Some(is_enabled) = self.is_access_enabled else { return };
        let mode =
            if is_enabled && !self.is_like_java(id) { Mode::Enabled } else { Mode::Disabled };
        let session_key = Some(SessionKey([7; 32]));
        rules.access.install(Table::new(Document { mode, session_key, ..Document::default() }, 0));
    }

    pub(super) fn is_like_java(&self, id: ServerId) -> bool {
        self.knobs.java_like && id == ServerId(1)
    }
}
