//! The four requests for lists, which differ in the options that they can carry.

use std::borrow::Cow;

use super::path;
use crate::jute::{Put, Reader};
use crate::{OpCode, RequestError};

/// The only version of the record of [`OpCode::ListWithOptions`].
const OPTIONS_VERSION: i32 = 1;

/// Which nodes a list has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[repr(u8)]
pub enum ListFilter {
    /// All.
    #[default]
    All = 0,
    /// Those that no session owns, including containers and TTL nodes.
    Persistent = 1,
    /// Those that a session owns.
    Ephemeral = 2,
}

/// A request for a list.
///
/// | `op` | options | reply |
/// | --- | --- | --- |
/// | `FilteredList` | `watch`, `filter` | names, the parent's stat |
/// | `ListWithData` | also `with_stat`, `with_data` | also stats, data |
/// | `ListWithOptions` | all | also whether `limit` cut the list |
/// | `ListRecursive` | `limit` | full paths |
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListRequest<'a> {
    /// Which of the four.
    pub op: OpCode,
    /// The parent.
    pub path: Cow<'a, str>,
    /// Whether to set a child watch.
    pub watch: bool,
    /// Which nodes to list.
    pub filter: ListFilter,
    /// Whether to return each node's stat.
    pub with_stat: bool,
    /// Whether to return each node's data.
    pub with_data: bool,
    /// Whether to list all descendants.
    pub is_recursive: bool,
    /// The most nodes to list.
    pub limit: u32,
    /// Whether the order, and so the choice under a limit, is random.
    pub shuffle: bool,
}

impl<'a> ListRequest<'a> {
    /// The request `op` with the default of each option.
    pub fn new(op: OpCode, path: Cow<'a, str>) -> Self {
        ListRequest {
            op,
            path,
            watch: false,
            filter: ListFilter::All,
            with_stat: false,
            with_data: false,
            is_recursive: op == OpCode::ListRecursive,
            limit: u32::MAX,
            shuffle: false,
        }
    }

    pub(super) fn decode(op: OpCode, r: &mut Reader<'a>) -> Result<Self, RequestError> {
        if op == OpCode::ListWithOptions {
            match r.i32()? {
                OPTIONS_VERSION => {}
                other => return Err(RequestError::Unknown("version of list options", other)),
            }
        }
        let mut list = ListRequest::new(op, path(r)?);
        if op == OpCode::ListRecursive {
            list.limit = r.i32()? as u32;
            return Ok(list);
        }
        list.watch = r.bool()?;
        list.filter = match r.u8()? {
            0 => ListFilter::All,
            1 => ListFilter::Persistent,
            2 => ListFilter::Ephemeral,
            other => return Err(RequestError::Unknown("list filter", other.into())),
        };
        if op != OpCode::FilteredList {
            (list.with_stat, list.with_data) = (r.bool()?, r.bool()?);
        }
        if op == OpCode::ListWithOptions {
            list.is_recursive = r.bool()?;
            // Here 0 is no limit.
            list.limit = Some(r.i32()? as u32).filter(|limit| *limit > 0).unwrap_or(u32::MAX);
            list.shuffle = r.bool()?;
        }
        Ok(list)
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        if self.op == OpCode::ListWithOptions {
            out.put_i32(OPTIONS_VERSION);
        }
        out.put_string(Some(&self.path));
        if self.op == OpCode::ListRecursive {
            return out.put_i32(self.limit as i32);
        }
        out.put_bool(self.watch);
        out.put_u8(self.filter as u8);
        if self.op != OpCode::FilteredList {
            out.put_bool(self.with_stat);
            out.put_bool(self.with_data);
        }
        if self.op == OpCode::ListWithOptions {
            out.put_bool(self.is_recursive);
            out.put_i32(self.limit as i32);
            out.put_bool(self.shuffle);
        }
    }
}
