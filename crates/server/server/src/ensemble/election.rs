//! Opens the election port, and routes its events.

use std::sync::{Arc, PoisonError};

use peer::Input;
use quorum_net::{ElectionEvent, ElectionPort, MemberStream};
use tracing::warn;
use zab::member;

use super::topology::Topology;
use crate::clients::{Clients, Entrance, Handover, HttpCaller};
use crate::failure::{Failure, FailureSink};
use crate::pipeline::CoreHandle;
use crate::shared::Shared;

pub(super) fn open_election_port(
    shared: &Shared,
    clients: &Arc<Clients>,
    core: &CoreHandle,
    topology: &Topology,
    failures: &FailureSink,
) -> std::io::Result<Arc<ElectionPort>> {
    let clients = clients.clone();
    let core = core.clone();
    let failures = failures.clone();
    let events = move |event| {
        let input = match event {
            ElectionEvent::Notification { from, notification } => {
                member::Input::Notification { from, notification }
            }
            ElectionEvent::LinkUp(server) => member::Input::LinkUp(server),
            ElectionEvent::LinkDown(server) => member::Input::LinkDown(server),
            ElectionEvent::Forwarded { caller, stream } => {
                return hand_over(&clients, &caller, stream);
            }
            ElectionEvent::PortFailed(error) => {
                return failures.report(Failure::ElectionPort(error.to_string()));
            }
        };
        core.post(Input::Member(input));
    };
    let port = Arc::new(ElectionPort::start(topology.election(&shared.config), Arc::new(events))?);
    *shared.election.lock().unwrap_or_else(PoisonError::into_inner) = Arc::downgrade(&port);
    Ok(port)
}

fn hand_over(clients: &Clients, caller: &[u8], MemberStream { socket, tls }: MemberStream) {
    match HttpCaller::decode(caller) {
        Ok(caller) => {
            let entrance = Entrance::Member;
            clients.hand_over(Handover {
                entrance,
                caller,
                socket,
                tls,
                received: Vec::new(),
                permit: None,
            });
        }
        Err(_) => {
            warn!("A member has forwarded a request with an unreadable caller; check its version")
        }
    }
}
