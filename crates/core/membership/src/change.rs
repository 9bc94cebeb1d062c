//! Computes the next membership from a reconfig request (`PrepRequestProcessor`,
//! `OpCode.reconfig`).

use std::collections::BTreeMap;
use std::net::IpAddr;

use proto::{ErrorCode, Reconfig, ServerId, Zxid};

use super::{
    Configuration, Member, Membership, MembershipError, Properties, Quorum, ReadOptions, View,
    server_line, trim,
};

/// What holds for all lists of an ensemble.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChangeRules {
    /// Whether a server may have several addresses (`multiAddress.enabled`).
    pub several_addresses: bool,
    /// Whether one voter would run without an ensemble (`standaloneEnabled`).
    pub standalone_enabled: bool,
}

/// The configuration that a client wants, as the change `zxid`. Checks come in Java's order.
///
/// # Errors
/// The code that the client gets.
pub fn change(
    view: &View,
    wish: &Reconfig<'_>,
    zxid: Zxid,
    rules: ChangeRules,
) -> Result<Configuration, ErrorCode> {
    if view.pending().is_some() {
        return Err(ErrorCode::ReconfigInProgress);
    }
    let present = view.last_seen();
    if wish.current_config != -1 && wish.current_config != present.version() {
        return Err(ErrorCode::BadVersion);
    }
    let mut list = match &wish.new_members {
        Some(members) => replaced(members, rules)?,
        None => changed(present.list(), wish, rules)?,
    };
    list.version = zxid.0;
    let voters_min = if rules.standalone_enabled { 2 } else { 1 };
    if list.voters().count() < voters_min {
        return Err(ErrorCode::BadArguments);
    }
    let next = Configuration::new(list).map_err(|_| ErrorCode::BadArguments)?;
    // Every server, the leader too, takes the list from its text, in which nothing is escaped.
    if !Configuration::read(next.text()).is_ok_and(|read| read.text() == next.text()) {
        return Err(ErrorCode::BadArguments);
    }
    Ok(next)
}

/// A whole new list, its lines separated by commas or as in a file.
fn replaced(members: &str, rules: ChangeRules) -> Result<Membership, ErrorCode> {
    let text = members.replace(',', "\n");
    let entries = Properties::parse(text.as_bytes()).map_err(|_| ErrorCode::MarshallingError)?;
    let is_known = |key: &str| {
        let key = trim(key);
        ["server.", "group", "weight"].iter().any(|known| key.starts_with(known))
            || key == "version"
    };
    if !entries.iter().all(|entry| is_known(&entry.key)) {
        return Err(ErrorCode::BadArguments);
    }
    let options = ReadOptions { several_addresses: rules.several_addresses, oracle: None };
    let list = Membership::read(&entries, &options).map_err(|flaw| match flaw {
        MembershipError::Entry { is_number: true, .. } => ErrorCode::MarshallingError,
        _ => ErrorCode::BadArguments,
    })?;
    // These errors are fatal at startup, and Java has no better error code for them here.
    let voters = list.voters().count();
    let has_observers = list.observers().next().is_some();
    let is_no_ensemble = match voters {
        0 => !rules.standalone_enabled || has_observers,
        1 => rules.standalone_enabled && has_observers,
        _ => false,
    };
    if is_no_ensemble { Err(ErrorCode::MarshallingError) } else { Ok(list) }
}

/// The current list without the leaving servers and with the joining ones.
fn changed(
    present: &Membership,
    wish: &Reconfig<'_>,
    rules: ChangeRules,
) -> Result<Membership, ErrorCode> {
    if !matches!(present.quorum, Quorum::Majority { .. }) {
        return Err(ErrorCode::BadArguments);
    }
    let mut members = present.members.clone();
    for leaving in items(wish.leaving.as_deref(), ',') {
        members.remove(&server_id(leaving)?);
    }
    for joiner in items(wish.joining.as_deref(), ',') {
        let parts: Vec<&str> = items(Some(joiner), '=').collect();
        let [name, line] = parts[..] else { return Err(ErrorCode::BadArguments) };
        let id = server_id(name.rsplit('.').next().unwrap_or(name))?;
        let member = server_line::parse(id, line, rules.several_addresses)
            .map_err(|_| ErrorCode::BadArguments)?;
        if !member.has_client_address() || is_taken(&member, &members) {
            return Err(ErrorCode::BadArguments);
        }
        members.insert(id, member);
    }
    Ok(Membership { members, ..present.clone() })
}

/// The pieces without blanks around them; empty ones do not count.
fn items(text: Option<&str>, separator: char) -> impl Iterator<Item = &str> {
    let pieces = text.unwrap_or_default().split(separator);
    pieces.map(trim).filter(|piece| !piece.is_empty())
}

fn server_id(text: &str) -> Result<ServerId, ErrorCode> {
    text.parse().map(ServerId).map_err(|_| ErrorCode::MarshallingError)
}

/// Whether another server has one of the addresses. Java compares resolved addresses; names are not
/// resolved here.
fn is_taken(joiner: &Member, members: &BTreeMap<ServerId, Member>) -> bool {
    let wanted = addresses(joiner);
    let others = members.values().filter(|member| member.id != joiner.id);
    others.flat_map(addresses).any(|address| wanted.contains(&address))
}

/// Every address that is the same one everywhere.
fn addresses(member: &Member) -> Vec<(&str, u16)> {
    let peers = member.addresses.iter().flat_map(|address| {
        [(&*address.host, address.quorum_port), (&*address.host, address.election_port)]
    });
    let client = member.client.iter().chain(&member.secure_client);
    let client = client.filter_map(|address| Some((address.host.as_deref()?, address.port)));
    peers.chain(client).filter(|(host, _)| !differs_by_machine(host)).collect()
}

/// Whether each machine means itself by this host, so that two servers may both list it.
fn differs_by_machine(host: &str) -> bool {
    let is_local = |ip: IpAddr| ip.is_loopback() || ip.is_unspecified();
    host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(is_local)
}

#[cfg(test)]
mod tests {
    use std::borrow::Cow;

    use super::*;
    use crate::ConfigText;

    const RULES: ChangeRules = ChangeRules { several_addresses: false, standalone_enabled: true };
    const THREE: &str = "server.1=a:1:2:participant;3\nserver.2=b:1:2:participant;3\n\
                         server.3=c:1:2:participant;3\nversion=100000000";

    fn view(text: &str) -> View {
        View::new(Configuration::read(&ConfigText::new(text)).expect("a list"), None)
    }

    fn wish<'a>(joining: &'a str, leaving: &'a str, members: Option<&'a str>) -> Reconfig<'a> {
        let given = |text: &'a str| (!text.is_empty()).then_some(Cow::Borrowed(text));
        Reconfig {
            joining: given(joining),
            leaving: given(leaving),
            new_members: members.map(Cow::Borrowed),
            current_config: -1,
        }
    }

    #[track_caller]
    fn check(joining: &str, leaving: &str, members: Option<&str>, want: Result<&str, ErrorCode>) {
        let next =
            change(&view(THREE), &wish(joining, leaving, members), Zxid(0x1_0000_0007), RULES);
        let next = next.map(|next| next.text().as_str().to_owned());
        assert_eq!(next.as_deref().map_err(|code| *code), want);
    }

    #[test]
    fn servers_leave_before_others_join() {
        check(
            "server.4=d:1:2:observer;d:3, 3=e:1:2;3",
            "1,3",
            None,
            Ok("server.2=b:1:2:participant;0.0.0.0:3\nserver.3=e:1:2:participant;0.0.0.0:3\n\
                server.4=d:1:2:observer;d:3\nversion=100000007"),
        );
    }

    #[test]
    fn a_whole_list_takes_commas_for_lines() {
        check(
            "",
            "",
            Some("server.1=a:1:2;3,server.5=e:1:2;3"),
            Ok("server.1=a:1:2:participant;0.0.0.0:3\nserver.5=e:1:2:participant;0.0.0.0:3\n\
                version=100000007"),
        );
    }

    #[test]
    fn a_list_that_cannot_be_read_back_is_refused() {
        for host in ["d\\uZ", "d\\\\uZ", "d\ne"] {
            check(&format!("4={host}:1:2;3"), "", None, Err(ErrorCode::BadArguments));
        }
    }

    #[test]
    fn a_tls_address_counts_as_a_client_address() {
        let next = "server.3=c:1:2:participant;0.0.0.0:3\nserver.4=d:1:2:participant;;0.0.0.0:4\n\
                    version=100000007";
        check("4=d:1:2;;4", "1,2", None, Ok(next));
        check("4=d:1:2;3;a:1", "", None, Err(ErrorCode::BadArguments));
    }

    #[test]
    fn refusals_are_javas() {
        use ErrorCode::{BadArguments, MarshallingError};
        check("4=d:1:2", "", None, Err(BadArguments));
        check("4", "", None, Err(BadArguments));
        check("4=d:1:2;3=5", "", None, Err(BadArguments));
        check("x=d:1:2;3", "", None, Err(MarshallingError));
        check("", "one", None, Err(MarshallingError));
        // The address of another server; loopback ones mean something else on every machine.
        check("4=a:9:2;3", "", None, Err(BadArguments));
        check("", "1,2", None, Err(BadArguments));
        check("", "", Some("server.1=a:1:2;3"), Err(BadArguments));
        check("", "", Some("server.1=a:1:2;3,tickTime=5"), Err(BadArguments));
        check("", "", Some("server.1=a:1"), Err(BadArguments));
        check("", "", Some("server.x=a:1:2"), Err(MarshallingError));
        check("", "", Some("server.1=a:1:2:observer"), Err(MarshallingError));
    }

    #[test]
    fn a_list_that_is_on_its_way_or_another_version_comes_first() {
        let mut view = view(THREE);
        let mut wish = wish("", "x", None);
        wish.current_config = 5;
        let next =
            |view: &View, wish: &Reconfig<'_>| change(view, wish, Zxid(7), RULES).unwrap_err();
        assert_eq!(next(&view, &wish), ErrorCode::BadVersion);
        view.see(view.committed().with_version(0x1_0000_0002));
        assert_eq!(next(&view, &wish), ErrorCode::ReconfigInProgress);
    }

    #[test]
    fn groups_are_changed_as_a_whole_only() {
        let grouped = view(&format!("{THREE}\ngroup.1=1:2:3"));
        let refused = change(&grouped, &wish("", "3", None), Zxid(7), RULES);
        assert_eq!(refused.unwrap_err(), ErrorCode::BadArguments);
        let whole = wish("", "", Some("server.1=a:1:2;3,server.2=b:1:2;3,group.1=1:2,weight.1=2"));
        let next = change(&grouped, &whole, Zxid(7), RULES).expect("a list");
        assert!(next.text().as_str().ends_with("group.1=1:2\nweight.1=2\nweight.2=1\nversion=7"));
    }
}
