//! A document at one moment, indexed for the lookups of every request.

use std::net::IpAddr;

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use ipnet::IpNet;
use proto::{Id, Zxid, path, perms};
use smallvec::SmallVec;

use crate::{ADMIN_ROLE, Alias, Capability, Document, Mode, Password, Role, USER_SCHEME};

type Index<T> = HashMap<Box<str>, T, FixedState>;

/// What a server knows of users and roles. Users and roles are numbered in the order of their names.
#[derive(Debug, Default)]
pub struct Table {
    document: Document,
    validity: Validity,
    users: Vec<Member>,
    by_name: Index<usize>,
    /// By the text of the identity of each password that has not expired.
    by_password: Index<usize>,
    by_principal: Index<usize>,
    by_subject: Index<usize>,
    networks: Vec<(IpNet, usize)>,
    /// The roles with a grant on a path, in order, and their permissions.
    grants: Index<Vec<(usize, i32)>>,
    /// Whether a granted path has this length, which saves most lookups.
    is_granted_len: Vec<bool>,
}

/// The times on the wall clock between which a table has the right passwords.
#[derive(Debug, Clone, Copy, Default)]
pub struct Validity {
    /// The last expiry that has passed.
    from_ms: Option<i64>,
    /// The next one.
    pub until_ms: Option<i64>,
}

impl Validity {
    pub fn contains(self, wall_ms: i64) -> bool {
        self.from_ms.is_none_or(|ms| ms <= wall_ms) && self.until_ms.is_none_or(|ms| wall_ms < ms)
    }
}

/// See [`Table::read_access`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadAccess<'a> {
    Unprotected,
    /// The highest path with such a grant.
    GrantedAt(&'a str),
    NoGrant,
}

/// How much of a subtree is protected by grants, which no ACL shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Coverage {
    None,
    /// Some paths below its top, but not the top.
    Part,
    Whole,
}

impl Coverage {
    pub fn name(self) -> &'static str {
        match self {
            Coverage::None => "none",
            Coverage::Part => "part",
            Coverage::Whole => "whole",
        }
    }

    pub fn from_name(name: &[u8]) -> Option<Self> {
        let all = [Coverage::None, Coverage::Part, Coverage::Whole];
        all.into_iter().find(|coverage| coverage.name().as_bytes() == name)
    }
}

#[derive(Debug)]
struct Member {
    name: Box<str>,
    roles: Vec<usize>,
    capability_bits: u8,
    has_admin_role: bool,
    /// Those that have not expired.
    passwords: Vec<Password>,
}

impl Table {
    pub fn new(document: Document, wall_ms: i64) -> Self {
        let mut table = Table::default();
        for (number, role) in document.roles.values().enumerate() {
            for (path, permissions) in &role.grants {
                table.grants.entry((**path).into()).or_default().push((number, *permissions));
                table.is_granted_len.resize(table.is_granted_len.len().max(path.len() + 1), false);
                table.is_granted_len[path.len()] = true;
            }
        }
        let role_names: Vec<&String> = document.roles.keys().collect();
        for (name, user) in &document.users {
            let passwords = user.passwords.iter().filter(|it| it.is_valid_at(wall_ms));
            let roles = user.roles.iter().filter_map(|role| role_names.binary_search(&role).ok());
            let member = Member {
                name: (**name).into(),
                roles: roles.collect(),
                capability_bits: document.capability_bits(user),
                has_admin_role: user.roles.contains(ADMIN_ROLE),
                passwords: passwords.cloned().collect(),
            };
            table.add(member, &user.aliases);
        }
        let passwords = document.users.values().flat_map(|user| &user.passwords);
        let expiries = passwords.filter_map(|password| password.expires_ms);
        let validity = Validity {
            from_ms: expiries.clone().filter(|at_ms| *at_ms <= wall_ms).max(),
            until_ms: expiries.filter(|at_ms| *at_ms > wall_ms).min(),
        };
        Table { document, validity, ..table }
    }

    /// For a document that cannot be read: nobody has a grant, anywhere.
    pub fn closed() -> Self {
        let role = Role { grants: [("/".to_owned(), 0)].into(), ..Role::default() };
        let roles = [("nobody".to_owned(), role)].into();
        Table::new(Document { mode: Mode::Enabled, roles, ..Document::default() }, 0)
    }

    fn add<'a>(&mut self, member: Member, aliases: impl IntoIterator<Item = &'a Alias>) {
        let number = self.users.len();
        self.by_name.insert(member.name.clone(), number);
        let ids = member.passwords.iter().map(|password| password.id(&member.name));
        self.by_password.extend(ids.map(|id| (id.text().into(), number)));
        for alias in aliases {
            match alias {
                Alias::Sasl(name) => _ = self.by_principal.insert((**name).into(), number),
                Alias::Certificate(name) => _ = self.by_subject.insert((**name).into(), number),
                Alias::Address(network) => self.networks.push((*network, number)),
            }
        }
        self.users.push(member);
    }

    pub fn document(&self) -> &Document {
        &self.document
    }

    pub fn mode(&self) -> Mode {
        self.document.mode
    }

    pub fn validity(&self) -> Validity {
        self.validity
    }

    /// The passwords that have not expired; `None` if no user has or had this name.
    pub fn passwords(&self, user: &str) -> Option<&[Password]> {
        let present = self.by_name.get(user).map(|number| &self.users[*number].passwords[..]);
        present.or_else(|| self.document.removed.contains(user).then_some(&[]))
    }

    /// Whether the passwords and capabilities of this user count: those of all users while access
    /// control is enabled, and otherwise those of the users with [`ADMIN_ROLE`].
    pub fn is_in_force(&self, user: &str) -> bool {
        if self.mode() == Mode::Enabled {
            return self.passwords(user).is_some();
        }
        self.by_name.get(user).is_some_and(|number| self.users[*number].has_admin_role)
    }

    /// Whether `ids` prove a present password of a user with [`ADMIN_ROLE`].
    pub fn has_admin_password(&self, ids: &[Id]) -> bool {
        let logins = ids.iter().filter(|id| id.scheme() == USER_SCHEME);
        logins
            .filter_map(|id| self.by_password.get(id.text()))
            .any(|number| self.users[*number].has_admin_role)
    }

    /// The user, if `id` stands for one of its present passwords.
    pub fn password_user(&self, id: &Id) -> Option<&str> {
        let number = self.by_password.get(id.text()).filter(|_| id.scheme() == USER_SCHEME)?;
        Some(&self.users[*number].name)
    }

    /// The users that a connection with these identities is.
    pub fn users(&self, ids: &[Id]) -> impl Iterator<Item = &str> {
        self.members(ids).into_iter().map(|member| &*member.name)
    }

    /// Whether a user that these identities have logged in as has the capability.
    pub fn has_capability(&self, ids: &[Id], capability: Capability) -> bool {
        let wanted = capability.bits();
        self.logged_in(ids).any(|member| member.capability_bits & wanted == wanted)
    }

    /// Whether a user who [is in force](Table::is_in_force) gives `ids` the capability.
    pub fn gives_capability(&self, ids: &[Id], capability: Capability) -> bool {
        let wanted = capability.bits();
        self.logged_in(ids).any(|member| {
            member.capability_bits & wanted == wanted && self.is_in_force(&member.name)
        })
    }

    /// What the roles of those users grant at `path`; `None` if no role has a grant at or above it.
    pub fn granted(&self, path: &str, ids: &[Id]) -> Option<i32> {
        let mut grants = self.grants_above(path).peekable();
        grants.peek()?;
        let members = self.members(ids);
        let all = grants.fold(0, |all, (_, by_role)| all | permissions_of(&members, by_role));
        // A grant on `/` must not hide the members from those who look after them.
        let sees_members = path == path::CONFIG && members.iter().any(|it| it.capability_bits != 0);
        Some(if sees_members { all | perms::READ } else { all })
    }

    /// Whether a grant lets those users read at `path`.
    pub fn read_access<'p>(&self, path: &'p str, ids: &[Id]) -> ReadAccess<'p> {
        let mut grants = self.grants_above(path).peekable();
        if grants.peek().is_none() {
            return ReadAccess::Unprotected;
        }
        let members = self.members(ids);
        let found =
            grants.find(|(_, by_role)| permissions_of(&members, by_role) & perms::READ != 0);
        found.map_or(ReadAccess::NoGrant, |(top, _)| ReadAccess::GrantedAt(top))
    }

    /// Whether those users may have lost READ at or below `subtree` since the `earlier` table.
    pub fn ends_reads_of(&self, earlier: &Table, subtree: &str, ids: &[Id]) -> bool {
        let was_enabled = earlier.mode() == Mode::Enabled;
        if self.mode() != Mode::Enabled {
            // Digest entries no longer match by name, or the login of a user has ended.
            return earlier
                .users(ids)
                .any(|user| was_enabled || self.users(ids).all(|kept| kept != user));
        }
        let is_refused =
            |table: &Table, top: &str| table.read_access(top, ids) == ReadAccess::NoGrant;
        let granted = self.grants.keys().chain(earlier.grants.keys()).map(|top| &**top);
        let mut tops = granted.filter(|top| path::is_within(top, subtree)).chain([subtree]);
        tops.any(|top| is_refused(self, top) && !(was_enabled && is_refused(earlier, top)))
    }

    /// Whether a grant that has ended was enforced at `path` after the transaction `zxid`, and those
    /// users have no role that had READ there at its end, or has it now.
    pub fn closes_past(&self, path: &str, zxid: Zxid, ids: &[Id]) -> bool {
        let mut ended = self.document.former.covering(path, zxid).peekable();
        let roles = || self.users(ids).flat_map(|user| &self.document.users[user].roles);
        ended.peek().is_some()
            && !ended.any(|grant| roles().any(|role| grant.readers.contains(role)))
            && self.granted(path, ids).unwrap_or(0) & perms::READ == 0
    }

    /// The highest path at or above `path` that some role is granted.
    pub fn protected_top<'a>(&self, path: &'a str) -> Option<&'a str> {
        self.grants_above(path).next().map(|(top, _)| top)
    }

    /// How much of the subtree at `top` is protected. Grants that are not enforced protect nothing.
    pub fn coverage(&self, top: &str) -> Coverage {
        if self.mode() != Mode::Enabled {
            Coverage::None
        } else if self.protected_top(top).is_some() {
            Coverage::Whole
        } else if self.grants.keys().any(|granted| path::is_within(granted, top)) {
            Coverage::Part
        } else {
            Coverage::None
        }
    }

    /// From the root down. The empty path is the root, as in the tree.
    fn grants_above<'p>(&self, path: &'p str) -> impl Iterator<Item = (&'p str, &[(usize, i32)])> {
        let bytes = path.as_bytes();
        let ends = (2..self.is_granted_len.len().min(path.len() + 1)).filter(move |end| {
            self.is_granted_len[*end] && bytes.get(*end).is_none_or(|it| *it == b'/')
        });
        let root = self.is_granted_len.get(1).is_some_and(|it| *it).then_some("/");
        let tops = root.into_iter().chain(ends.map(|end| &path[..end]));
        tops.filter_map(|top| Some((top, &self.grants.get(top)?[..])))
    }

    /// The users for whom a secret or a key was shown. An address proves nothing: a proxy lends its
    /// own to every caller.
    fn logged_in(&self, ids: &[Id]) -> impl Iterator<Item = &Member> {
        let proved = ids.iter().filter(|id| id.scheme() != "ip");
        proved.flat_map(|id| self.members(std::slice::from_ref(id)))
    }

    fn members(&self, ids: &[Id]) -> SmallVec<[&Member; 2]> {
        let mut numbers = SmallVec::<[usize; 2]>::new();
        for id in ids {
            match id.scheme() {
                USER_SCHEME => numbers.extend(self.by_password.get(id.text()).copied()),
                "sasl" => numbers.extend(self.by_principal.get(id.text()).copied()),
                "x509" => numbers.extend(self.by_subject.get(id.text()).copied()),
                "ip" if !self.networks.is_empty() => {
                    let Ok(address) = id.text().parse::<IpAddr>() else { continue };
                    let networks = self.networks.iter().filter(|(it, _)| it.contains(&address));
                    numbers.extend(networks.map(|(_, number)| *number));
                }
                _ => {}
            }
        }
        numbers.into_iter().map(|number| &self.users[number]).collect()
    }
}

fn permissions_of(members: &[&Member], by_role: &[(usize, i32)]) -> i32 {
    let roles = members.iter().flat_map(|member| &member.roles);
    let found = roles.filter_map(|role| by_role.binary_search_by_key(role, |(role, _)| *role).ok());
    found.fold(0, |all, at| all | by_role[at].1)
}
