//! Decides the permissions on a node, from its ACL and from the grants of roles.
//!
//! Invariant: every request, event and feed is decided by [`Rules::check`] or [`Rules::check_child`].

use proto::{Acl, AclList, ErrorCode, Id, Zxid, path, perms};
use rbac::{Mode, Table};

use super::access_control::Refusal;
use super::digest::STORED_PASSWORD;
use super::index::AclIndex;
use super::{Rules, ip, is_super};

/// A longer ACL is checked through an index.
const SCANNED_ENTRIES_MAX: usize = 8;

/// A question about one node.
#[derive(Debug, Clone, Copy)]
struct Question<'a> {
    path: &'a str,
    acl: &'a AclList,
    wanted: i32,
    /// `acl` is that of the parent of `path`.
    is_child: bool,
}

/// A caller before one ACL.
#[derive(Debug, Clone, Copy)]
pub(super) struct Caller<'a> {
    pub(super) ids: &'a [Id],
    /// The permission bits asked for; any one of them is enough.
    pub(super) wanted: i32,
    /// The bits of `wanted` that an entry for everybody can give.
    pub(super) public: i32,
    /// The users and roles, if they take part in the decision.
    pub(super) table: Option<&'a Table>,
}

impl Caller<'_> {
    /// The identities that match as they are. A user's `digest` does not: its password may be revoked.
    pub(super) fn plain_ids(&self) -> impl Iterator<Item = &Id> + Clone {
        let is_user =
            |id| self.table.is_some_and(|table| table.passwords(digest_user(id)).is_some());
        self.ids.iter().filter(move |id| id.scheme() != "digest" || !is_user(id))
    }

    /// The users who have given a password. They match the `digest` entries with their name.
    pub(super) fn password_users(&self) -> impl Iterator<Item = &str> {
        self.table
            .into_iter()
            .flat_map(|table| self.ids.iter().filter_map(|id| table.password_user(id)))
    }

    /// While users and roles take no part, these users still match their entries with
    /// [`STORED_PASSWORD`]: disabling access control must not lock them out of their own nodes.
    pub(super) fn stored_users(&self) -> impl Iterator<Item = &str> {
        verified_users(if self.table.is_none() { self.ids } else { &[] })
    }
}

impl Rules {
    /// Whether `ids` have any of the bits `wanted` on the node at `path`, which has `acl`.
    #[inline]
    pub fn check(
        &self,
        path: &str,
        acl: &AclList,
        wanted: i32,
        ids: &[Id],
    ) -> Result<(), ErrorCode> {
        self.decide(Question { path, acl, wanted, is_child: false }, ids)
    }

    /// As [`Rules::check`], for creating or deleting the node at `path`, whose parent has `acl`.
    pub fn check_child(
        &self,
        path: &str,
        acl: &AclList,
        wanted: i32,
        ids: &[Id],
    ) -> Result<(), ErrorCode> {
        self.decide(Question { path, acl, wanted, is_child: true }, ids)
    }

    /// Whether an event about the node may be shown.
    pub fn may_read(&self, path: &str, acl: &AclList, ids: &[Id]) -> bool {
        self.check(path, acl, perms::READ, ids).is_ok()
    }

    /// Whether a grant that has ended since `zxid` hides the change of that time from this caller.
    pub fn hides_past(&self, path: &str, acl: &AclList, zxid: Zxid, ids: &[Id]) -> bool {
        if !self.access.has_opened_since(zxid) || is_super(ids) {
            return false;
        }
        let table = self.access.read();
        let enforced = (table.mode() == Mode::Enabled).then_some(&**table);
        let by_name = Caller { ids, wanted: perms::READ, public: 0, table: enforced };
        table.closes_past(path, zxid, ids)
            && (self.is_unrestricted(acl) || !self.entries_allow(acl, by_name))
    }

    /// As [`Rules::check`], for something that the caller has not asked for: no refusal is recorded.
    pub fn allows(&self, path: &str, acl: &AclList, wanted: i32, ids: &[Id]) -> bool {
        if rbac::is_node(path.as_bytes()) {
            is_super(ids)
        } else if self.access.is_enabled() {
            self.allows_under(&self.access.read(), path, acl, wanted, ids)
        } else {
            self.acl_allows(acl, wanted, ids)
        }
    }

    /// As [`Rules::allows`], as if `table` were enabled.
    pub fn allows_under(
        &self,
        table: &Table,
        path: &str,
        acl: &AclList,
        wanted: i32,
        ids: &[Id],
    ) -> bool {
        self.roles_allow(table, Question { path, acl, wanted, is_child: false }, ids)
    }

    /// What the ACL alone says (`ZooKeeperServer.checkACL`).
    #[inline]
    pub fn acl_allows(&self, acl: &AclList, wanted: i32, ids: &[Id]) -> bool {
        self.is_unrestricted(acl)
            || is_super(ids)
            || self.entries_allow(acl, Caller { ids, wanted, public: wanted, table: None })
    }

    /// [`is_outdated_login`] under the present users.
    pub fn has_outdated_login(&self, ids: &[Id]) -> bool {
        is_outdated_login(&self.access.read(), ids)
    }

    /// Records that users and roles refuse this caller, or would if they were enabled.
    #[cold]
    pub fn record_refusal(&self, ids: &[Id], action: &'static str, path: Option<&str>) {
        let address = ids.iter().find(|id| id.scheme() == "ip").map(Id::text).unwrap_or_default();
        let address = address.to_owned();
        let identities = self.identity_names(ids);
        self.access.record(Refusal { address, identities, action, path: path.map(str::to_owned) });
    }

    #[inline]
    fn decide(&self, question: Question<'_>, ids: &[Id]) -> Result<(), ErrorCode> {
        let is_allowed = if rbac::is_node(question.path.as_bytes()) {
            is_super(ids)
        } else if self.access.is_active() {
            self.decide_with_roles(question, ids)
        } else {
            self.acl_allows(question.acl, question.wanted, ids)
        };
        if is_allowed { Ok(()) } else { Err(ErrorCode::NoAuth) }
    }

    fn decide_with_roles(&self, question: Question<'_>, ids: &[Id]) -> bool {
        let table = self.access.read();
        let by_roles = self.roles_allow(&table, question, ids);
        if by_roles && table.mode() == Mode::Enabled {
            return true;
        }
        let by_acl = self.acl_allows(question.acl, question.wanted, ids);
        if by_acl && !by_roles {
            let top = table.protected_top(question.path);
            self.record_refusal(ids, permission_name(question.wanted), top);
        }
        by_acl && table.mode() != Mode::Enabled
    }

    fn roles_allow(&self, table: &Table, question: Question<'_>, ids: &[Id]) -> bool {
        let Question { path, acl, wanted, is_child } = question;
        let public = wanted & table.granted(path, ids).unwrap_or(wanted);
        // Anybody may change the ACL of an open parent, and so could replace a protected node.
        let is_top = || table.protected_top(path::parent(path).unwrap_or_default()).is_none();
        let is_allowed = if self.is_unrestricted(acl) {
            public != 0
        } else if is_child && public == 0 && is_top() {
            false
        } else {
            self.entries_allow(acl, Caller { ids, wanted, public, table: Some(table) })
        };
        is_allowed || is_super(ids)
    }

    #[inline]
    fn is_unrestricted(&self, acl: &AclList) -> bool {
        self.skip_acl || acl.is_open() || acl.entries().is_empty()
    }

    fn entries_allow(&self, acl: &AclList, caller: Caller<'_>) -> bool {
        let entries = acl.entries();
        if entries.len() > SCANNED_ENTRIES_MAX
            && let Some(index) = acl.index(AclIndex::new)
        {
            return index.grants(entries, caller, self);
        }
        self.scan(entries, caller)
    }

    pub(super) fn scan(&self, entries: &[Acl], caller: Caller<'_>) -> bool {
        entries.iter().any(|Acl { perms, id }| {
            let is_public = caller.public != caller.wanted && is_everybody(id);
            let wanted = if is_public { caller.public } else { caller.wanted };
            perms & wanted != 0 && self.matches(id, caller)
        })
    }

    fn matches(&self, wanted: &Id, caller: Caller<'_>) -> bool {
        if wanted.is_anyone() {
            return true;
        }
        let mut same_scheme = caller.plain_ids().filter(|id| id.scheme() == wanted.scheme());
        match (wanted.scheme(), &self.sasl) {
            ("ip", _) => same_scheme.any(|id| ip::matches(id.text(), wanted.text())),
            ("sasl", Some(sasl)) => same_scheme.any(|id| sasl.matches(id.text(), wanted.text())),
            ("digest", _) if caller.password_users().any(|user| user == digest_user(wanted)) => {
                true
            }
            ("digest", _) if wanted.text().ends_with(STORED_PASSWORD) => {
                let parts = wanted.text().split_once(':');
                caller.stored_users().any(|user| parts == Some((user, STORED_PASSWORD)))
            }
            (scheme, _) => self.is_user(scheme) && same_scheme.any(|id| id.text() == wanted.text()),
        }
    }
}

/// `ip:0.0.0.0/0` is another way to write `world:anyone`.
pub fn is_everybody(id: &Id) -> bool {
    id.is_anyone() || (id.scheme() == "ip" && ip::is_every_address(id.text()))
}

/// Whether the caller has logged in under the name of a user who is in force, but not with a
/// present password.
pub fn is_outdated_login(table: &Table, ids: &[Id]) -> bool {
    let is_current = |user| ids.iter().any(|id| table.password_user(id) == Some(user));
    let mut names = ids.iter().filter(|id| id.scheme() == "digest").map(digest_user);
    !is_super(ids) && names.any(|name| table.is_in_force(name) && !is_current(name))
}

/// The stored users for whom a server has found the caller's password right.
pub(super) fn verified_users(ids: &[Id]) -> impl Iterator<Item = &str> {
    let of_users = ids.iter().filter(|id| id.scheme() == rbac::USER_SCHEME);
    of_users.filter_map(|id| id.text().split_once(':')).map(|(user, _salt)| user)
}

pub(super) fn digest_user(id: &Id) -> &str {
    id.text().split(':').next().unwrap_or_default()
}

fn permission_name(wanted: i32) -> &'static str {
    match wanted {
        perms::WRITE => "write",
        perms::CREATE => "create",
        perms::DELETE => "delete",
        perms::ADMIN => "admin",
        _ => "read",
    }
}
