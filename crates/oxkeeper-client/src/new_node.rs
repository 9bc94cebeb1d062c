//! Describes a node that is to be created.

use std::time::Duration;

use proto::{AclList, CreateMode, CreateRequest, OpCode, TTL_MAX_MS};

use crate::path::{self, Chroot};
use crate::{Error, ErrorCode};

/// The data, mode, ACL and TTL of a node to create.
///
/// Data alone converts to a persistent node with an open ACL, a mode alone to a node without data.
///
/// ```no_run
/// # use oxkeeper_client::{Client, Error};
/// # async fn example(client: Client) -> Result<(), Error> {
/// use std::time::Duration;
/// use oxkeeper_client::{AclList, CreateMode, NewNode};
///
/// client.create("/plain", "data").await?;
/// client.create("/lock-", CreateMode::EphemeralSequential).await?;
/// let node = NewNode::from("data").acl(AclList::read_only()).ttl(Duration::from_secs(60));
/// client.create("/short", node).await?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug, Clone)]
pub struct NewNode<'a> {
    data: Option<&'a [u8]>,
    mode: CreateMode,
    ttl: Option<Duration>,
    acl: AclList,
}

impl<'a> NewNode<'a> {
    /// Sets the data. The default is null, which differs from empty.
    #[must_use]
    pub fn data(mut self, data: &'a [u8]) -> Self {
        self.data = Some(data);
        self
    }

    /// Sets the mode. The default is persistent.
    #[must_use]
    pub fn mode(mut self, mode: CreateMode) -> Self {
        self.mode = mode;
        self
    }

    /// Sets the ACL. The default is `world:anyone` with all permissions.
    #[must_use]
    pub fn acl(mut self, acl: AclList) -> Self {
        self.acl = acl;
        self
    }

    /// Sets a TTL: the servers delete the node once it is childless and unchanged for this long.
    /// Only for persistent nodes, and only with `extendedTypesEnabled` on the servers.
    #[must_use]
    pub fn ttl(mut self, ttl: Duration) -> Self {
        self.ttl = Some(ttl);
        self
    }

    /// `with_stat` selects create2 unless the mode needs its own opcode.
    pub(crate) fn request(
        &self,
        path: &str,
        chroot: &Chroot,
        with_stat: bool,
    ) -> Result<CreateRequest<'a>, Error> {
        let mode = self.final_mode()?;
        if mode.is_sequential() {
            path::check_sequential(path)?
        } else {
            path::check(path)?
        }
        if self.acl.entries().is_empty() {
            return Err(Error::new(ErrorCode::InvalidAcl));
        }
        let op = match mode {
            CreateMode::Container => OpCode::CreateContainer,
            mode if mode.is_ttl() => OpCode::CreateTtl,
            _ if with_stat => OpCode::Create2,
            _ => OpCode::Create,
        };
        Ok(CreateRequest {
            op,
            path: Some(chroot.prepend(path).into_owned().into()),
            data: self.data,
            acl: Some(self.acl.clone()),
            flags: mode as i32,
            ttl_ms: self.ttl.map_or(-1, |ttl| ttl.as_millis() as i64),
        })
    }

    fn final_mode(&self) -> Result<CreateMode, Error> {
        let Some(ttl) = self.ttl else {
            return if self.mode.is_ttl() {
                Err(Error::bad_argument("a node of this mode needs a TTL"))
            } else {
                Ok(self.mode)
            };
        };
        if !(1..=TTL_MAX_MS as u128).contains(&ttl.as_millis()) {
            let detail = format!("ttl must be positive and cannot be larger than: {TTL_MAX_MS}");
            return Err(Error::bad_argument(detail));
        }
        match self.mode {
            CreateMode::Persistent | CreateMode::PersistentWithTtl => {
                Ok(CreateMode::PersistentWithTtl)
            }
            CreateMode::PersistentSequential | CreateMode::PersistentSequentialWithTtl => {
                Ok(CreateMode::PersistentSequentialWithTtl)
            }
            mode => Err(Error::bad_argument(format!("a node of mode {mode:?} has no TTL"))),
        }
    }
}

impl From<CreateMode> for NewNode<'_> {
    fn from(mode: CreateMode) -> Self {
        NewNode { data: None, mode, ttl: None, acl: AclList::open() }
    }
}

impl<'a> From<&'a [u8]> for NewNode<'a> {
    fn from(data: &'a [u8]) -> Self {
        NewNode::from(CreateMode::Persistent).data(data)
    }
}

impl<'a, const N: usize> From<&'a [u8; N]> for NewNode<'a> {
    fn from(data: &'a [u8; N]) -> Self {
        data.as_slice().into()
    }
}

impl<'a> From<&'a str> for NewNode<'a> {
    fn from(data: &'a str) -> Self {
        data.as_bytes().into()
    }
}
