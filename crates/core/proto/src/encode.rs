//! The encoding of requests.

use crate::jute::Put;
use crate::{AclList, CreateRequest, MultiHeader, MultiRequest, OpCode, Reconfig, Request};
use crate::{SetWatches, SubRequest};

impl Request<'_> {
    /// The operation that goes into the header.
    pub fn op(&self) -> OpCode {
        match self {
            Request::Create(create) => create.op,
            Request::Delete { .. } => OpCode::Delete,
            Request::DeleteContainer { .. } => OpCode::DeleteContainer,
            Request::SetData { .. } => OpCode::SetData,
            Request::SetAcl { .. } => OpCode::SetAcl,
            Request::Check { .. } => OpCode::Check,
            Request::Multi(_) => OpCode::Multi,
            Request::MultiRead(_) => OpCode::MultiRead,
            Request::Exists { .. } => OpCode::Exists,
            Request::GetData { .. } => OpCode::GetData,
            Request::GetAcl { .. } => OpCode::GetAcl,
            Request::GetChildren { .. } => OpCode::GetChildren,
            Request::GetChildren2 { .. } => OpCode::GetChildren2,
            Request::GetChildrenPaginated(_) => OpCode::GetChildrenPaginated,
            Request::GetAllChildrenNumber { .. } => OpCode::GetAllChildrenNumber,
            Request::GetEphemerals { .. } => OpCode::GetEphemerals,
            Request::Sync { .. } => OpCode::Sync,
            Request::SetWatches(watches) if watches.has_persistent() => OpCode::SetWatches2,
            Request::SetWatches(_) => OpCode::SetWatches,
            Request::CheckWatches { .. } => OpCode::CheckWatches,
            Request::RemoveWatches { .. } => OpCode::RemoveWatches,
            Request::AddWatch { .. } => OpCode::AddWatch,
            Request::Reconfig(_) => OpCode::Reconfig,
            Request::Auth { .. } => OpCode::Auth,
            Request::Sasl { .. } => OpCode::Sasl,
            Request::Ping => OpCode::Ping,
            Request::WhoAmI => OpCode::WhoAmI,
            Request::CloseSession => OpCode::CloseSession,
            Request::ClickHouse(operation) => operation.op(),
        }
    }

    /// Appends the body, without header.
    pub fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Request::Create(create) => create.encode(out),
            Request::Delete { path, version } | Request::Check { path, version } => {
                out.put_string(path.as_deref());
                out.put_i32(*version);
            }
            Request::SetData { path, data, version } => {
                out.put_string(path.as_deref());
                out.put_buffer(*data);
                out.put_i32(*version);
            }
            Request::SetAcl { path, acl, version } => {
                out.put_string(path.as_deref());
                encode_acl(acl.as_ref(), out);
                out.put_i32(*version);
            }
            Request::Multi(multi) | Request::MultiRead(multi) => multi.encode(out),
            Request::Exists { path, watch }
            | Request::GetData { path, watch }
            | Request::GetChildren { path, watch }
            | Request::GetChildren2 { path, watch } => {
                out.put_string(path.as_deref());
                out.put_bool(*watch);
            }
            Request::DeleteContainer { path }
            | Request::GetAcl { path }
            | Request::GetAllChildrenNumber { path }
            | Request::GetEphemerals { prefix: path }
            | Request::Sync { path } => out.put_string(path.as_deref()),
            Request::GetChildrenPaginated(page) => page.encode(out),
            Request::SetWatches(watches) => watches.encode(out),
            Request::CheckWatches { path, kind } | Request::RemoveWatches { path, kind } => {
                out.put_string(path.as_deref());
                out.put_i32(*kind as i32);
            }
            Request::AddWatch { path, mode } => {
                out.put_string(path.as_deref());
                out.put_i32(*mode as i32);
            }
            Request::Reconfig(reconfig) => reconfig.encode(out),
            Request::Auth { scheme, auth } => {
                // The auth type, which no server reads.
                out.put_i32(0);
                out.put_string(scheme.as_deref());
                out.put_buffer(*auth);
            }
            Request::Sasl { token } => out.put_buffer(*token),
            Request::ClickHouse(operation) => operation.encode(out),
            Request::Ping | Request::WhoAmI | Request::CloseSession => {}
        }
    }
}

impl CreateRequest<'_> {
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        out.put_string(self.path.as_deref());
        out.put_buffer(self.data);
        encode_acl(self.acl.as_ref(), out);
        out.put_i32(self.flags);
        if self.op == OpCode::CreateTtl {
            out.put_i64(self.ttl_ms);
        }
    }
}

impl SetWatches<'_> {
    /// Whether it takes setWatches2, which servers before 3.6 do not know.
    fn has_persistent(&self) -> bool {
        !self.persistent.is_empty() || !self.persistent_recursive.is_empty()
    }

    fn encode(&self, out: &mut Vec<u8>) {
        out.put_i64(self.relative_zxid);
        let lists =
            [&self.data, &self.exist, &self.child, &self.persistent, &self.persistent_recursive];
        let count = if self.has_persistent() { 5 } else { 3 };
        for paths in &lists[..count] {
            out.put_count(Some(paths.len()));
            paths.iter().for_each(|path| out.put_string(Some(path)));
        }
    }
}

impl Reconfig<'_> {
    fn encode(&self, out: &mut Vec<u8>) {
        out.put_string(self.joining.as_deref());
        out.put_string(self.leaving.as_deref());
        out.put_string(self.new_members.as_deref());
        out.put_i64(self.current_config);
    }
}

impl MultiRequest<'_> {
    fn encode(&self, out: &mut Vec<u8>) {
        for part in &self.parts {
            MultiHeader { op: part.op().code(), done: false, err: -1 }.encode(out);
            part.encode(out);
        }
        MultiHeader::END.encode(out);
    }
}

impl SubRequest<'_> {
    /// The operation that goes into the part's header.
    pub fn op(&self) -> OpCode {
        match self {
            SubRequest::Create(create) => create.op,
            SubRequest::Delete { .. } => OpCode::Delete,
            SubRequest::SetData { .. } => OpCode::SetData,
            SubRequest::Check { .. } => OpCode::Check,
            SubRequest::GetChildren { .. } => OpCode::GetChildren,
            SubRequest::GetData { .. } => OpCode::GetData,
            SubRequest::ClickHouse(operation) => operation.op(),
        }
    }

    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            SubRequest::Create(create) => create.encode(out),
            SubRequest::ClickHouse(operation) => operation.encode(out),
            SubRequest::Delete { path, version } | SubRequest::Check { path, version } => {
                out.put_string(path.as_deref());
                out.put_i32(*version);
            }
            SubRequest::SetData { path, data, version } => {
                out.put_string(path.as_deref());
                out.put_buffer(*data);
                out.put_i32(*version);
            }
            SubRequest::GetChildren { path, watch } | SubRequest::GetData { path, watch } => {
                out.put_string(path.as_deref());
                out.put_bool(*watch);
            }
        }
    }
}

fn encode_acl(acl: Option<&AclList>, out: &mut Vec<u8>) {
    match acl {
        Some(acl) => acl.encode(out),
        None => out.put_count(None),
    }
}
