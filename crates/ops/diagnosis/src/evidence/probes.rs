//! The probes of the network, each as a job with the result that stands for a timeout.

use std::net::IpAddr;
use std::time::Duration;

use config::{PeerAddress, ServerId};

use super::admin::AdminView;
use super::client_tls::ClientTls;
use super::parallel::Job;
use super::{DataFiles, HostName, OwnPort, PeerPort, Purpose, Reach, SecurePort, Server, TlsProbe};

/// The result of one probe.
pub(super) enum Fact {
    Data(Box<DataFiles>),
    Server(Box<Server>),
    SecurePort(SecurePort),
    Admin(String, Box<AdminView>),
    PeerPort(PeerPort),
    Host(HostName),
    OwnPort(OwnPort),
}

pub(super) fn query(
    host: &str,
    port: u16,
    is_named: bool,
    timeout: Duration,
    client_tls: &ClientTls,
    words: &'static [&'static str],
) -> Option<Job<Fact>> {
    let silent = Fact::Server(Box::new(Server::silent(host, port, is_named)));
    let host = host.to_owned();
    let name = format!("the server at {host}:{port}");
    let client_tls = client_tls.clone();
    let work = move || {
        Fact::Server(Box::new(Server::query(&host, port, is_named, timeout, &client_tls, words)))
    };
    (port > 0).then(|| Job::new(name, work).or_on_timeout(silent))
}

/// A closed port is no finding here: the server may be down, which its other port shows.
pub(super) fn probe_tls_port(host: &str, port: u16, timeout: Duration) -> Job<Fact> {
    let host = host.to_owned();
    Job::new(format!("the TLS port {host}:{port}"), move || {
        let is_open = Reach::of(&host, port, timeout) == Reach::Open;
        let tls = if is_open { TlsProbe::probe(&host, port, timeout) } else { None };
        Fact::SecurePort(SecurePort { address: format!("{host}:{port}"), is_open, tls })
    })
}

/// A missing admin server is no finding.
pub(super) fn query_admin(host: &str, port: u16, timeout: Duration) -> Job<Fact> {
    let late = Fact::Admin(host.to_owned(), Box::default());
    let host = host.to_owned();
    let work = move || {
        let view = AdminView::query(&host, port, timeout);
        Fact::Admin(host, Box::new(view))
    };
    Job::new("", work).or_on_timeout(late)
}

pub(super) fn ports_of(address: &PeerAddress) -> [(u16, Purpose); 2] {
    [(address.quorum_port, Purpose::Quorum), (address.election_port, Purpose::Election)]
}

pub(super) fn connect(
    id: ServerId,
    host: &str,
    port: u16,
    purpose: Purpose,
    timeout: Duration,
) -> Job<Fact> {
    let port_of = move |host: &str, reach| {
        Fact::PeerPort(PeerPort {
            id,
            host: host.to_owned(),
            port,
            purpose,
            reach,
            other_program: None,
        })
    };
    let silent = port_of(host, Reach::TimedOut);
    let host = host.to_owned();
    let work = move || port_of(&host, Reach::of(&host, port, timeout));
    Job::new("", work).or_on_timeout(silent)
}

pub(super) fn resolve(host: &str) -> Job<Fact> {
    let late = Fact::Host(match host.parse::<IpAddr>() {
        // An address needs no lookup, so none can time out.
        Ok(_) => HostName::resolve(host),
        Err(_) => HostName::unresolved(host, "the DNS lookup timed out".to_owned()),
    });
    let host = host.to_owned();
    Job::new("", move || Fact::Host(HostName::resolve(&host))).or_on_timeout(late)
}
