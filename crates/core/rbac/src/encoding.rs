//! The stored form of the document, in ZooKeeper's encoding:
//!
//! ```text
//! document  int version, byte mode, buffer session key or null, vector role, vector user,
//!           vector string removed user, and in version 2: vector former
//! former    string path, long zxid until which it was protected, vector string role with READ
//! role      string name, byte capabilities, vector (string path, int permissions)
//! user      string name, vector string role, vector password, vector (byte kind, string alias)
//! password  buffer salt, int iterations, buffer hash, long expiry in ms or -1
//! ```
//!
//! Version 1 is written while there are no former grants. A zxid above the node's mzxid means that mzxid.

use proto::jute::{Put, Reader};
use proto::{AclList, DataRef, Zxid};

use crate::former_grants::FormerGrant;
use crate::password::ITERATIONS_MAX;
use crate::{
    Alias, Capability, Document, FormerGrants, Invalid, Mode, Password, Role, SessionKey, User,
};

const MODES: [Mode; 3] = [Mode::Disabled, Mode::DryRun, Mode::Enabled];

impl From<proto::jute::Error> for Invalid {
    fn from(_: proto::jute::Error) -> Self {
        Invalid::Malformed
    }
}

impl Document {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        let has_former = !self.former.is_empty();
        out.put_i32(if has_former { 2 } else { 1 });
        out.put_u8(MODES.iter().position(|mode| *mode == self.mode).unwrap_or_default() as u8);
        out.put_buffer(self.session_key.as_ref().map(|key| &key.0[..]));
        out.put_count(Some(self.roles.len()));
        self.roles.iter().for_each(|(name, role)| put_role(name, role, &mut out));
        out.put_count(Some(self.users.len()));
        self.users.iter().for_each(|(name, user)| put_user(name, user, &mut out));
        out.put_count(Some(self.removed.len()));
        self.removed.iter().for_each(|name| put_text(name, &mut out));
        if has_former {
            put_former(&self.former, &mut out);
        }
        out
    }

    /// The document in the znode; `None` if the node lacks [`crate::node_acl`], and so is ignored.
    pub fn of_node(acl: &AclList, data: DataRef<'_>, mzxid: Zxid) -> Option<Result<Self, Invalid>> {
        (*acl == crate::node_acl()).then(|| {
            let mut document = Document::decode(data.bytes().unwrap_or_default())?;
            document.former.written_at(mzxid);
            Ok(document)
        })
    }

    /// # Errors
    /// If the bytes are no valid document.
    pub fn decode(bytes: &[u8]) -> Result<Self, Invalid> {
        let r = &mut Reader::new(bytes);
        let version = match r.i32()? {
            known @ (1 | 2) => known,
            later @ 3..=1000 => return Err(Invalid::Version(later)),
            _ => return Err(Invalid::Malformed),
        };
        let document = Document {
            mode: *MODES.get(usize::from(r.u8()?)).ok_or(Invalid::Malformed)?,
            session_key: r.buffer()?.map(array).transpose()?.map(SessionKey),
            roles: collect(r, role)?,
            users: collect(r, user)?,
            removed: collect(r, text)?,
            former: if version == 1 { FormerGrants::default() } else { former(r)? },
        };
        if !r.remaining().is_empty() {
            return Err(Invalid::Malformed);
        }
        document.validate().map(|()| document)
    }
}

fn put_text(text: &str, out: &mut Vec<u8>) {
    out.put_buffer(Some(text.as_bytes()));
}

fn put_former(former: &FormerGrants, out: &mut Vec<u8>) {
    out.put_count(Some(former.0.len()));
    for (path, grant) in &former.0 {
        put_text(path, out);
        out.put_i64(grant.until.0);
        out.put_count(Some(grant.readers.len()));
        grant.readers.iter().for_each(|role| put_text(role, out));
    }
}

fn former(r: &mut Reader<'_>) -> Result<FormerGrants, Invalid> {
    collect(r, |r| {
        Ok((text(r)?, FormerGrant { until: Zxid(r.i64()?), readers: collect(r, text)? }))
    })
    .map(FormerGrants)
}

fn put_role(name: &str, role: &Role, out: &mut Vec<u8>) {
    put_text(name, out);
    out.put_u8(role.capabilities.iter().fold(0, |all, it| all | it.bits()));
    out.put_count(Some(role.grants.len()));
    for (path, permissions) in &role.grants {
        put_text(path, out);
        out.put_i32(*permissions);
    }
}

fn role(r: &mut Reader<'_>) -> Result<(String, Role), Invalid> {
    let (name, bits) = (text(r)?, r.u8()?);
    let capabilities = Capability::GRANTABLE.into_iter().filter(|it| bits & it.bits() != 0);
    let grants = collect(r, |r| Ok((text(r)?, r.i32()?)))?;
    Ok((name, Role { grants, capabilities: capabilities.collect() }))
}

fn put_user(name: &str, user: &User, out: &mut Vec<u8>) {
    put_text(name, out);
    out.put_count(Some(user.roles.len()));
    user.roles.iter().for_each(|role| put_text(role, out));
    out.put_count(Some(user.passwords.len()));
    for password in &user.passwords {
        out.put_buffer(Some(&password.salt));
        out.put_i32(password.iterations.cast_signed());
        out.put_buffer(Some(&password.hash));
        out.put_i64(password.expires_ms.map_or(-1, |at_ms| at_ms.max(0)));
    }
    out.put_count(Some(user.aliases.len()));
    for alias in &user.aliases {
        let (kind, text) = match alias {
            Alias::Sasl(principal) => (0, principal.clone()),
            Alias::Certificate(subject) => (1, subject.clone()),
            Alias::Address(network) => (2, network.to_string()),
        };
        out.put_u8(kind);
        put_text(&text, out);
    }
}

fn user(r: &mut Reader<'_>) -> Result<(String, User), Invalid> {
    let (name, roles) = (text(r)?, collect(r, text)?);
    Ok((name, User { roles, passwords: collect(r, password)?, aliases: collect(r, alias)? }))
}

fn password(r: &mut Reader<'_>) -> Result<Password, Invalid> {
    let salt = array(r.buffer()?.unwrap_or_default())?;
    let iterations = Some(r.i32()?.cast_unsigned()).filter(|it| (1..=ITERATIONS_MAX).contains(it));
    Ok(Password {
        salt,
        iterations: iterations.ok_or(Invalid::Malformed)?,
        hash: array(r.buffer()?.unwrap_or_default())?,
        expires_ms: Some(r.i64()?).filter(|at_ms| *at_ms >= 0),
    })
}

fn alias(r: &mut Reader<'_>) -> Result<Alias, Invalid> {
    match (r.u8()?, text(r)?) {
        (0, principal) => Ok(Alias::Sasl(principal)),
        (1, subject) => Ok(Alias::Certificate(subject)),
        (2, network) => network.parse().map(Alias::Address).map_err(|_| Invalid::Malformed),
        _ => Err(Invalid::Malformed),
    }
}

fn text(r: &mut Reader<'_>) -> Result<String, Invalid> {
    let bytes = r.buffer()?.ok_or(Invalid::Malformed)?;
    str::from_utf8(bytes).map(str::to_owned).map_err(|_| Invalid::Malformed)
}

fn array<const LEN: usize>(bytes: &[u8]) -> Result<[u8; LEN], Invalid> {
    bytes.try_into().map_err(|_| Invalid::Malformed)
}

fn collect<'a, T, C: FromIterator<T>>(
    r: &mut Reader<'a>,
    element: impl FnMut(&mut Reader<'a>) -> Result<T, Invalid>,
) -> Result<C, Invalid> {
    Ok(r.vector(element)?.ok_or(Invalid::Malformed)?.into_iter().collect())
}

#[cfg(test)]
mod tests {
    use base64::prelude::{BASE64_STANDARD, Engine};

    use super::*;
    use crate::Login;

    const VERSION_1: &str = "\
        AAAAAQIAAAAgCQkJCQkJCQkJCQkJCQkJCQkJCQkJCQkJCQkJCQkJCQkAAAABAAAAA2FwcAQAAAABAAAABC9hcHAA\
        AAAPAAAAAQAAAAVhbGljZQAAAAEAAAADYXBwAAAAAQAAABAHBwcHBwcHBwcHBwcHBwcHAAAAAgAAACCIj5ma90sF\
        AdpkszXso9IM42Oc1pncZA8e0/p396OxCAAAAAAAAAPoAAAAAwAAAAADYUBYAQAAAAVDTj3DpAIAAAAKMTAuMC4w\
        LjAvOAAAAAEAAAADYm9i";

    fn example() -> Document {
        let login = Login::new(b"alice:secret").unwrap();
        let network = Alias::Address("10.0.0.0/8".parse().unwrap());
        let alice = User {
            roles: ["app".to_owned()].into(),
            passwords: vec![Password::with_iterations(&login, [7; 16], 2, Some(1000))],
            aliases: [Alias::Sasl("a@X".into()), Alias::Certificate("CN=ä".into()), network].into(),
        };
        let app = Role {
            grants: [("/app".into(), 15)].into(),
            capabilities: [Capability::Backup].into(),
        };
        Document {
            mode: Mode::Enabled,
            session_key: Some(SessionKey([9; 32])),
            users: [("alice".into(), alice)].into(),
            roles: [("app".into(), app)].into(),
            removed: ["bob".to_owned()].into(),
            former: FormerGrants::default(),
        }
    }

    #[test]
    fn format_version_1_is_read_and_written() {
        let stored = BASE64_STANDARD.decode(VERSION_1).unwrap();
        assert_eq!(Document::decode(&stored), Ok(example()));
        assert_eq!(example().encode(), stored);
    }

    #[test]
    fn format_version_2_is_read_and_written() {
        let mut stored = BASE64_STANDARD.decode(VERSION_1).unwrap();
        stored[3] = 2;
        stored.extend(b"\0\0\0\x01\0\0\0\x02/a\0\0\0\0\0\0\0\x05\0\0\0\x01\0\0\0\x03app");
        let grant = FormerGrant { until: Zxid(5), readers: ["app".into()].into() };
        let former = FormerGrants([("/a".into(), grant)].into());
        let document = Document { former, ..example() };
        assert_eq!(document.encode(), stored);
        assert_eq!(Document::decode(&stored), Ok(document));
    }

    #[test]
    fn a_cut_longer_or_later_document_is_refused() {
        let mut bytes = example().encode();
        assert!((0..bytes.len()).all(|len| Document::decode(&bytes[..len]).is_err()));
        bytes.push(0);
        assert_eq!(Document::decode(&bytes), Err(Invalid::Malformed));
        bytes[3] = 3;
        assert_eq!(Document::decode(&bytes), Err(Invalid::Version(3)));
    }
}
