//! The table of the client port's opcodes.

use proto::clickhouse::{ANY_STAT, ListRequest, Operation};
use proto::jute::Put;
use proto::{ErrorCode, OpCode, Request};
use testkit::client::Client;
use testkit::client::request::{self, Part};

use super::site::{Login, Place, Setup, Site, own, set_acl};

const PROTECTED: &str = "/vault/node";
const LIMITS: &str = "/zookeeper/limits";
/// A write with this version is checked, and changes nothing.
const WRONG_VERSION: i32 = 9999;

/// What an opcode does with the node that it names.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    Reads,
    Writes,
    /// It shows nothing of the node.
    Nothing,
}

/// Gives both nodes and their parents to [`Login::Ordinary`] alone.
pub fn populate(site: &Site) {
    let mut owner = site.client(Login::Ordinary, Place::Local);
    // The image has no super user.
    let login = if site.setup == Setup::Image { Login::Token } else { Login::Super };
    let mut administrator = site.client(login, Place::Local);
    administrator.create("/vault", b"", 0).unwrap();
    administrator.create(PROTECTED, b"", 0).unwrap();
    // A role protects nodes that are open to all.
    let open_count = if site.setup == Setup::Roles { 2 } else { 0 };
    for path in [PROTECTED, "/vault", "/zookeeper"].into_iter().skip(open_count) {
        set_acl(&mut owner, path, &[own()]);
    }
    let acl = owner.get_acl("/zookeeper").unwrap().0;
    let create =
        request::create(Some(LIMITS), Some(br#"{"version":1,"limits":[]}"#), Some(&acl), 0);
    administrator.call(OpCode::Create, &create).unwrap();
}

/// The requests that do not treat this caller as the table says.
pub fn check(site: &Site, login: Login, place: Place, is_administrator: bool) -> Vec<String> {
    let opcodes = (-20..1000).filter_map(OpCode::from_code);
    let requests = opcodes.flat_map(|op| {
        [PROTECTED, LIMITS].map(|path| Some((op, path, body(op, path)?))).into_iter().flatten()
    });
    if site.setup == Setup::RequiredSasl && login == Login::Anonymous {
        let is_served = |(op, _, (_, body)): &(OpCode, _, (_, Vec<u8>))| {
            let reply = site.client(login, place).ask(*op, body).unwrap();
            ErrorCode::from_code(reply.header.err) != Some(ErrorCode::SessionClosedRequireSaslAuth)
        };
        return requests.filter(is_served).map(|(op, ..)| format!("{op:?} is served")).collect();
    }
    let mut client = site.client(login, place);
    if site.setup == Setup::RequiredSasl && login == Login::WrongPassword {
        let is_in = client.log_in("super", "wrong").unwrap().is_in;
        return Vec::from_iter(is_in.then(|| "the login succeeds".to_owned()));
    }
    let is_super = login == Login::Super && site.setup != Setup::Image;
    let passes_acl = is_super || login == Login::Ordinary;
    let mut faults = Vec::new();
    let mut expect = |op, path: &str, body: &[u8], expected: bool| {
        let outcome = is_allowed(&mut client, op, body);
        faults.extend((outcome != Ok(expected)).then(|| format!("{op:?} {path}: {outcome:?}")));
    };
    for (op, path, (effect, body)) in requests {
        let expected = match (effect, path) {
            (Effect::Nothing, _) => true,
            (_, PROTECTED) if op == OpCode::SetAcl && site.setup == Setup::Roles => {
                passes_acl || is_administrator
            }
            (_, PROTECTED) => passes_acl,
            (Effect::Writes, _) => is_administrator,
            (Effect::Reads, _) => passes_acl || (is_administrator && op != OpCode::MultiRead),
        };
        expect(op, path, &body, expected);
    }
    let status = request::path_watch(Some(rbac::STATUS_NODE), false);
    expect(OpCode::GetData, rbac::STATUS_NODE, &status, is_administrator);
    for op in (-20..1000).filter_map(OpCode::from_code).filter(|_| site.setup == Setup::Roles) {
        match body(op, rbac::NODE) {
            Some((Effect::Reads, body)) => {
                expect(
                    op,
                    rbac::NODE,
                    &body,
                    is_super || (is_administrator && op != OpCode::MultiRead),
                );
            }
            Some((Effect::Writes, body)) if !is_administrator => {
                expect(op, rbac::NODE, &body, false)
            }
            _ => {}
        }
    }
    for path in [
        "/zookeeper/load",
        "/zookeeper/load?owner=/vault/node",
        "/zookeeper/load?report=slow",
        "/zookeeper/load?report=events",
    ] {
        expect(OpCode::GetData, path, &request::path_watch(Some(path), false), is_administrator);
    }
    let threshold = "/zookeeper/load/slow-threshold";
    expect(
        OpCode::SetData,
        threshold,
        &request::set_data(Some(threshold), Some(b"500"), -1),
        is_administrator,
    );
    // An administrator's pass for the limits is none for another node of the same multi.
    let check = |path| Part::new(OpCode::Check, request::path_version(Some(path), -1));
    let both = request::multi(&[check(LIMITS), check(PROTECTED)]);
    expect(OpCode::Multi, "with both", &both, is_administrator && passes_acl);
    let reconfig = request::reconfig(None, Some("1"), None, -1);
    let is_open = !matches!(site.setup, Setup::ImageWithPassword | Setup::Roles);
    expect(OpCode::Reconfig, "", &reconfig, is_open || is_administrator);
    faults
}

/// An error means that the request was not understood.
fn is_allowed(client: &mut Client, op: OpCode, body: &[u8]) -> Result<bool, String> {
    let reply = client.ask(op, body).map_err(|error| error.to_string())?;
    let refusal = ErrorCode::NoAuth.code().to_be_bytes();
    let is_multi = matches!(op, OpCode::Multi | OpCode::MultiRead);
    match ErrorCode::from_code(reply.header.err) {
        Some(ErrorCode::NoAuth) => Ok(false),
        Some(code @ (ErrorCode::MarshallingError | ErrorCode::BadArguments)) => {
            Err(code.name().to_owned())
        }
        _ => Ok(!is_multi || !reply.body.windows(4).any(|bytes| bytes == refusal)),
    }
}

/// `None` for an opcode that is no request of a session, or has a row of its own.
fn body(op: OpCode, path: &str) -> Option<(Effect, Vec<u8>)> {
    use OpCode::*;
    let (text, path, open) = (path, Some(path), request::open_acl());
    let with = |mut body: Vec<u8>, more: &[i32]| {
        more.iter().for_each(|number| body.put_i32(*number));
        body
    };
    let encoded = |operation| {
        let mut body = Vec::new();
        Request::ClickHouse(operation).encode(&mut body);
        body
    };
    let versioned = request::path_version(path, WRONG_VERSION);
    Some(match op {
        Create | Create2 | CreateIfNotExists => {
            (Effect::Writes, request::create(path, None, Some(&open), 0))
        }
        CreateContainer => (Effect::Writes, request::create(path, None, Some(&open), 4)),
        CreateTtl => (Effect::Writes, request::create_ttl(path, None, Some(&open), 5, 1000)),
        Delete | TryRemove => (Effect::Writes, versioned),
        RemoveRecursive => (Effect::Writes, request::path_version(path, 0)),
        SetData => (Effect::Writes, request::set_data(path, None, WRONG_VERSION)),
        SetAcl => (Effect::Writes, request::set_acl(path, Some(&open), WRONG_VERSION)),
        Multi => (Effect::Writes, request::multi(&[Part::new(Delete, versioned)])),
        Exists | GetData | GetChildren | GetChildren2 => {
            (Effect::Reads, request::path_watch(path, false))
        }
        GetAcl | GetAllChildrenNumber => (Effect::Reads, request::path(path)),
        GetChildrenPaginated => {
            let mut body = with(request::path(path), &[10, 0, 0, 0]);
            body.put_bool(false);
            (Effect::Reads, body)
        }
        MultiRead => {
            (Effect::Reads, request::multi(&[Part::new(GetData, request::path_watch(path, false))]))
        }
        FilteredList | ListWithData | ListRecursive | ListWithOptions => {
            (Effect::Reads, encoded(Operation::List(ListRequest::new(op, text.into()))))
        }
        CheckNotExists => (Effect::Reads, versioned),
        CheckStat => {
            let stat = ANY_STAT.into();
            (Effect::Reads, encoded(Operation::CheckStat { path: text.into(), version: -1, stat }))
        }
        Sync | GetEphemerals => (Effect::Nothing, request::path(path)),
        AddWatch | CheckWatches | RemoveWatches => {
            (Effect::Nothing, with(request::path(path), &[1]))
        }
        SetWatches => (Effect::Nothing, request::set_watches(0, &[const { Vec::new() }; 3])),
        SetWatches2 => (Effect::Nothing, request::set_watches(0, &[const { Vec::new() }; 5])),
        WhoAmI => (Effect::Nothing, Vec::new()),
        Reconfig | Auth | Sasl | Ping | CreateSession | CloseSession => return None,
        Notification | Check | DeleteContainer | Error => return None,
    })
}
