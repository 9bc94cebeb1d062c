//! What a server tells administrators about its users and roles, as JSON and in its log.

use config::Config;
use peer::auth::Rules;
use proto::path::is_within;
use proto::{AclList, Id, path, perms};
use rbac::{ANONYMOUS, Alias, Capability, EXPLAIN_PREFIX, Mode, STATUS_NODE, Table};
use serde_json::{Value, json};
use tracing::{info, warn};
use tree::DataTree;

const PERMISSIONS: [i32; 5] =
    [perms::CREATE, perms::DELETE, perms::READ, perms::WRITE, perms::ADMIN];

/// Whether a read of this path is answered by [`report`].
pub(crate) fn is_report(path: &[u8]) -> bool {
    path == STATUS_NODE.as_bytes() || path.starts_with(EXPLAIN_PREFIX.as_bytes())
}

/// The status or the explanation that `path` asks for; `None` for a user who does not exist.
pub(crate) fn report(path: &str, rules: &Rules, config: &Config, tree: &DataTree) -> Option<Value> {
    let Some(rest) = path.strip_prefix(EXPLAIN_PREFIX) else { return Some(status(rules, config)) };
    let (user, path) = rest.find('/').map_or((rest, "/"), |slash| rest.split_at(slash));
    explain(user, path, rules, tree)
}

pub(crate) fn status(rules: &Rules, config: &Config) -> Value {
    let ensemble = &config.ensemble;
    let authenticates =
        (ensemble.tls.enabled && !ensemble.tls.port_unification) || ensemble.sasl.server_required;
    let is_enforced = |wanted| rules.enforced_schemes.iter().any(|scheme| scheme == wanted);
    let refusals = rules.access.refusals();
    let rows = refusals.counts.iter().map(|(refusal, count)| {
        json!({
            "address": refusal.address,
            "identities": refusal.identities,
            "action": refusal.action,
            "path": refusal.path,
            "count": count,
        })
    });
    json!({
        "mode": rules.access.table().mode().name(),
        "time_ms": crate::clock::wall_ms(),
        "is_quorum_open": config.is_distributed() && !authenticates,
        "has_super_user": rules.has_super_user,
        "accepts_admin_role": rules.digest.is_some()
            && (rules.access.is_enabled() || !(config.admin.super_user_only || rules.skip_acl)),
        "skips_acls": rules.skip_acl,
        "requires_sasl": is_enforced("sasl") && !is_enforced("digest") && !is_enforced("ip"),
        "refusals": Vec::from_iter(rows),
        "unlisted_refusals": refusals.unlisted,
    })
}

/// What `user` may do at `path`, and why. A node that does not exist is taken to be open, as most
/// are.
fn explain(user: &str, path: &str, rules: &Rules, tree: &DataTree) -> Option<Value> {
    let table = rules.access.table();
    let ids = if user == ANONYMOUS { Vec::new() } else { ids_of(user, &table)? };
    let stored = tree.find(path).map(|id| tree.node(id).acl());
    let acl = stored.cloned().unwrap_or_else(AclList::open);
    let has = |capability| table.has_capability(&ids, capability);
    let is_allowed = |bit: &i32| {
        by_capability(path, *bit, has)
            .unwrap_or_else(|| rules.allows_under(&table, path, &acl, *bit, &ids))
    };
    let entry = |entry: &proto::Acl| json!({ "scheme": entry.id.scheme(), "id": entry.id.text(), "permissions": entry.perms });
    let shown = |acl| Vec::from_iter(peer::read::masked(acl).entries().iter().map(entry));
    Some(json!({
        "protected_by": table.protected_top(path),
        "can_log_in": user == ANONYMOUS || !ids.is_empty(),
        "acl": stored.map(shown),
        "permissions": PERMISSIONS.into_iter().filter(is_allowed).sum::<i32>(),
    }))
}

/// The decision where capabilities take the place of grants and ACLs.
fn by_capability(path: &str, bit: i32, has: impl Fn(Capability) -> bool) -> Option<bool> {
    let is_limits = is_within(path, admin_types::limits::NODE);
    match bit {
        _ if rbac::is_node(path.as_bytes()) => Some(has(Capability::Administer)),
        perms::READ => (is_limits && has(Capability::Operate)).then_some(true),
        _ if is_limits || is_within(path, path::QUOTA) => Some(has(Capability::Operate)),
        perms::ADMIN => has(Capability::Administer).then_some(true),
        _ => None,
    }
}

/// The identities of all passwords and aliases of a user; `None` if there is no such user.
fn ids_of(user: &str, table: &Table) -> Option<Vec<Id>> {
    let of_alias = |alias: &Alias| match alias {
        Alias::Sasl(principal) => Id::new("sasl", principal),
        Alias::Certificate(subject) => Id::new("x509", subject),
        Alias::Address(network) => Id::new("ip", &network.addr().to_string()),
    };
    let aliases = table.document().users.get(user)?.aliases.iter().map(of_alias);
    Some(table.passwords(user)?.iter().map(|password| password.id(user)).chain(aliases).collect())
}

pub(crate) fn log_change(earlier: &Table, table: &Table) {
    let document = table.document();
    let mode = table.mode().name();
    let users = document.users.len();
    let roles = document.roles.len();
    if earlier.mode() == Mode::Enabled && table.mode() != Mode::Enabled {
        warn!(
            "Access control has ended, by a command or a restore: only node ACLs protect the data"
        );
    }
    if earlier.document() != document {
        info!("Access control: {mode}, {users} users, {roles} roles");
    }
}
