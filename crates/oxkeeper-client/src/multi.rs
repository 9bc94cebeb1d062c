//! Several writes, or several reads, in one request.

use proto::jute::Reader;
use proto::{Data, ErrorCode, MultiHeader, MultiRequest, OpCode, Request, Stat, SubRequest};

use crate::path::Chroot;
use crate::{Client, Error, NewNode, Pending};

/// One change of a transaction; see [`Client::multi`].
#[derive(Debug, Clone)]
#[allow(missing_docs, reason = "as in the methods of Client")]
pub enum Op<'a> {
    Create {
        path: &'a str,
        node: NewNode<'a>,
    },
    Delete {
        path: &'a str,
        version: Option<i32>,
    },
    Set {
        path: &'a str,
        data: &'a [u8],
        version: Option<i32>,
    },
    /// Fails the transaction unless the node exists with this version.
    Check {
        path: &'a str,
        version: Option<i32>,
    },
}

/// The result of an [`Op`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OpResult {
    /// The path of the new node.
    Created(String),
    /// The node was deleted.
    Deleted,
    /// The node's stat afterwards.
    Set(Stat),
    /// The check passed.
    Checked,
}

/// One read of [`Client::multi_read`].
#[derive(Debug, Clone, Copy)]
pub enum ReadOp<'a> {
    /// Data and stat of this node.
    Get(&'a str),
    /// The children of this node.
    Children(&'a str),
}

/// The result of a [`ReadOp`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReadResult {
    /// Data and stat.
    Data(Data, Stat),
    /// The names, in no order.
    Children(Vec<String>),
}

impl Client {
    /// Applies all operations atomically, or none.
    ///
    /// When one of them fails, the error has its code and path.
    ///
    /// ```no_run
    /// # use oxkeeper_client::{Client, Error};
    /// # async fn example(client: Client) -> Result<(), Error> {
    /// use oxkeeper_client::Op;
    ///
    /// client.multi(&[
    ///     Op::Check { path: "/leader", version: Some(3) },
    ///     Op::Create { path: "/tasks/a", node: "data".into() },
    ///     Op::Delete { path: "/drafts/a", version: None },
    /// ]).await?;
    /// # Ok(())
    /// # }
    /// ```
    pub fn multi(&self, ops: &[Op<'_>]) -> Pending<Vec<OpResult>> {
        self.multi_with_nulls(ops, |_| false)
    }

    /// As [`multi`](Self::multi), but an [`Op::Set`] of a path for which `is_null` holds stores null
    /// in place of its data, as [`set_null`](Self::set_null) does.
    pub fn multi_with_nulls(
        &self,
        ops: &[Op<'_>],
        is_null: impl Fn(&str) -> bool,
    ) -> Pending<Vec<OpResult>> {
        let mut parts = Vec::with_capacity(ops.len());
        for op in ops {
            match op.request(self.chroot()) {
                Ok(SubRequest::SetData { path, version, .. }) if is_null(op.path()) => {
                    parts.push(SubRequest::SetData { path, data: None, version });
                }
                Ok(part) => parts.push(part),
                Err(error) => return Pending::rejected(error),
            }
        }
        self.send_multi(parts, ops.iter().map(|op| op.path().to_owned()).collect())
    }

    /// `paths` are those of the parts as the caller gave them.
    pub(crate) fn send_multi(
        &self,
        parts: Vec<SubRequest<'_>>,
        paths: Vec<String>,
    ) -> Pending<Vec<OpResult>> {
        let chroot = self.chroot().clone();
        self.request(&Request::Multi(MultiRequest { parts }), None, move |r| {
            let mut results = Vec::new();
            for (at, result) in
                parts_of(r, |part, r| change_result(part, r, &chroot))?.into_iter().enumerate()
            {
                match result {
                    Ok(result) => results.push(result),
                    // In a failed transaction, the other operations report OK as their error.
                    Err(error) if error.code() == ErrorCode::Ok => {}
                    Err(error) => return Err(with_path(error, paths.get(at))),
                }
            }
            Ok(results)
        })
    }

    /// Reads several nodes from one consistent state. Each read can fail by itself.
    pub fn multi_read(&self, ops: &[ReadOp<'_>]) -> Pending<Vec<Result<ReadResult, Error>>> {
        let parts = match ops.iter().map(|op| op.request(self.chroot())).collect() {
            Ok(parts) => parts,
            Err(error) => return Pending::rejected(error),
        };
        let paths: Vec<String> = ops.iter().map(|op| op.path().to_owned()).collect();
        self.request(&Request::MultiRead(MultiRequest { parts }), None, move |r| {
            let results = parts_of(r, read_result)?.into_iter().enumerate();
            let named = |(at, result): (usize, Result<_, _>)| {
                result.map_err(|error| with_path(error, paths.get(at)))
            };
            Ok(results.map(named).collect())
        })
    }
}

impl<'a> Op<'a> {
    pub(crate) fn path(&self) -> &'a str {
        match self {
            Op::Create { path, .. }
            | Op::Delete { path, .. }
            | Op::Set { path, .. }
            | Op::Check { path, .. } => path,
        }
    }

    pub(crate) fn request(&self, chroot: &Chroot) -> Result<SubRequest<'a>, Error> {
        let any = |version: &Option<i32>| version.unwrap_or(-1);
        Ok(match self {
            Op::Create { path, node } => SubRequest::Create(node.request(path, chroot, false)?),
            Op::Delete { path, version } => {
                SubRequest::Delete { path: Some(chroot.checked(path)?), version: any(version) }
            }
            Op::Set { path, data, version } => SubRequest::SetData {
                path: Some(chroot.checked(path)?),
                data: Some(data),
                version: any(version),
            },
            Op::Check { path, version } => {
                SubRequest::Check { path: Some(chroot.checked(path)?), version: any(version) }
            }
        })
    }
}

impl<'a> ReadOp<'a> {
    fn path(&self) -> &'a str {
        match self {
            ReadOp::Get(path) | ReadOp::Children(path) => path,
        }
    }

    fn request(&self, chroot: &Chroot) -> Result<SubRequest<'a>, Error> {
        let path = Some(chroot.checked(self.path())?);
        Ok(match self {
            ReadOp::Get(_) => SubRequest::GetData { path, watch: false },
            ReadOp::Children(_) => SubRequest::GetChildren { path, watch: false },
        })
    }
}

pub(crate) fn with_path(error: Error, path: Option<&String>) -> Error {
    match path {
        Some(path) => error.at(path),
        None => error,
    }
}

/// Decodes the results of a multi. The outer error is a decoding error.
pub(crate) fn parts_of<T>(
    r: &mut Reader<'_>,
    mut read: impl FnMut(MultiHeader, &mut Reader<'_>) -> Result<T, Error>,
) -> Result<Vec<Result<T, Error>>, Error> {
    let mut results = Vec::new();
    loop {
        let header = MultiHeader::decode(r)?;
        if header.done {
            return Ok(results);
        }
        results.push(if header.op == OpCode::Error.code() {
            Err(Error::from_code(r.i32()?))
        } else if header.err != 0 {
            // ClickHouse's dialect keeps the type of a read that failed.
            Err(Error::from_code(header.err))
        } else {
            Ok(read(header, r)?)
        });
    }
}

fn change_result(
    header: MultiHeader,
    r: &mut Reader<'_>,
    chroot: &Chroot,
) -> Result<OpResult, Error> {
    let created = |r: &mut Reader<'_>| -> Result<OpResult, Error> {
        let path = r.string()?.unwrap_or_default();
        Ok(OpResult::Created(chroot.strip(&path).to_owned()))
    };
    match OpCode::from_code(header.op) {
        Some(OpCode::Create | OpCode::CreateIfNotExists) => created(r),
        Some(OpCode::Create2 | OpCode::CreateContainer | OpCode::CreateTtl) => {
            let result = created(r)?;
            Stat::decode(r)?;
            Ok(result)
        }
        Some(OpCode::Delete | OpCode::RemoveRecursive | OpCode::TryRemove) => Ok(OpResult::Deleted),
        Some(OpCode::SetData) => Ok(OpResult::Set(Stat::decode(r)?)),
        Some(OpCode::Check | OpCode::CheckNotExists | OpCode::CheckStat) => Ok(OpResult::Checked),
        _ => Err(unknown(header)),
    }
}

fn read_result(header: MultiHeader, r: &mut Reader<'_>) -> Result<ReadResult, Error> {
    match OpCode::from_code(header.op) {
        Some(OpCode::GetData) => Ok(ReadResult::Data(r.buffer()?.into(), Stat::decode(r)?)),
        Some(OpCode::GetChildren) => {
            let name = |r: &mut Reader<'_>| -> Result<String, proto::jute::Error> {
                Ok(r.string()?.unwrap_or_default().into_owned())
            };
            Ok(ReadResult::Children(r.vector(name)?.unwrap_or_default()))
        }
        _ => Err(unknown(header)),
    }
}

pub(crate) fn unknown(header: MultiHeader) -> Error {
    Error::new(ErrorCode::MarshallingError)
        .because(format!("the multi reply has a result with the unknown opcode {}", header.op))
}
