//! Withholds output while a server has no leader, as an I/O thread does, and checks that pause.

use peer::ConnId;
use proto::ServerId;
use zab::member::Member;

use super::World;

impl World {
    /// Sends frames to a client unless its server has paused; `None` closes the connection.
    pub(super) fn send_to_client(&mut self, id: ServerId, conn: ConnId, frames: Option<Vec<u8>>) {
        let Some(server) = &mut self.machine(id).server else { return };
        let Some(server_conn) = server.client_conns.get_mut(&conn) else { return };
        match frames {
            _ if server.paused_since_ms.is_some() => server_conn.withheld.push(frames),
            Some(_) => self.send_wire(conn.0, 1, frames),
            None => self.close_client_conn(id, conn),
        }
    }

    pub(super) fn set_paused(&mut self, id: ServerId, is_paused: bool) {
        self.note(format_args!("{id} pauses its clients: {is_paused}"));
        let now_ms = self.now_ms;
        let Some(server) = &mut self.machine(id).server else { return };
        server.paused_since_ms = is_paused.then_some(now_ms);
        server.has_left_early = false;
        let conns = server.client_conns.iter_mut();
        let withheld: Vec<_> =
            conns.map(|(id, it)| (*id, std::mem::take(&mut it.withheld))).collect();
        for (conn, withheld) in withheld {
            withheld.into_iter().for_each(|frames| self.send_to_client(id, conn, frames));
        }
    }

    /// Without a leader a server answers nobody, and soon sends its clients away.
    pub(super) fn check_pause(&mut self, id: ServerId) {
        if let Some(server) = &mut self.machine(id).server {
            server.has_left_early |= server.peer.member().is_some_and(Member::has_left_early);
        }
        let Some(server) = &self.machines[&id].server else { return };
        let mut sessions = server.client_conns.iter().filter(|(_, it)| it.session.is_some());
        let broken = match server.paused_since_ms {
            None if server.peer.has_leader() || server.is_serving => None,
            None => sessions.next().map(|(conn, _)| ("K1 silent without a leader", conn)),
            Some(since_ms) => {
                let limits = zab::Limits { tick_ms: self.knobs.tick_ms, ..Default::default() };
                let longest_ms = if server.has_left_early {
                    limits.sync_ms()
                } else {
                    self.knobs.heartbeat_timeout_ms.max(1000).min(limits.sync_ms())
                };
                let is_overdue = |conn: &ConnId| {
                    let client = &self.clients[self.network.wires[&conn.0].client];
                    self.now_ms - since_ms > longest_ms.min(client.timeout_ms / 3)
                };
                let overdue = sessions.find(|(conn, _)| is_overdue(conn));
                overdue.map(|(conn, _)| ("K2 bounded pause", conn))
            }
        };
        if let Some((rule, conn)) = broken {
            self.violated(
                rule,
                format!("server {id} has no leader and keeps connection {}", conn.0),
            );
        }
    }
}
