//! The requests of one connection, encoded, and what their replies belong to.

use std::collections::VecDeque;

use proto::jute::Put;
use proto::{AclList, CreateMode, MultiHeader, OpCode, xid};

use crate::wire::{begin_frame, set_length};

/// A request in flight. The script chooses `key` and `version` to check the reply by.
#[derive(Debug, Clone, Copy)]
pub struct Sent {
    pub op: OpCode,
    pub key: usize,
    pub version: i32,
}

impl Sent {
    pub fn new(op: OpCode, key: usize) -> Self {
        Sent { op, key, version: 0 }
    }
}

#[derive(Debug, Default)]
pub struct Outbox {
    pub bytes: Vec<u8>,
    /// By xid, oldest first.
    pub in_flight: VecDeque<(i32, Sent)>,
    last_xid: i32,
}

impl Outbox {
    pub fn push(&mut self, sent: Sent, put_body: impl FnOnce(&mut Vec<u8>)) {
        self.last_xid = self.last_xid % (i32::MAX - 1) + 1;
        let at = begin_frame(&mut self.bytes, self.last_xid, sent.op);
        put_body(&mut self.bytes);
        set_length(&mut self.bytes, at);
        self.in_flight.push_back((self.last_xid, sent));
    }

    /// A getData or a list.
    pub fn read(&mut self, sent: Sent, path: &str, watch: bool) {
        self.push(sent, |out| {
            put_path(out, path);
            out.put_bool(watch);
        });
    }

    pub fn ping(&mut self) {
        let at = begin_frame(&mut self.bytes, xid::PING, OpCode::Ping);
        set_length(&mut self.bytes, at);
    }
}

/// A valid path is the same in UTF-8 and in Java's encoding.
fn put_path(out: &mut Vec<u8>, path: &str) {
    out.put_buffer(Some(path.as_bytes()));
}

pub fn put_create(out: &mut Vec<u8>, path: &str, data: &[u8], mode: CreateMode) {
    put_path(out, path);
    out.put_buffer(Some(data));
    AclList::open().encode(out);
    out.put_i32(mode as i32);
}

pub fn put_set(out: &mut Vec<u8>, path: &str, data: &[u8], version: i32) {
    put_path(out, path);
    out.put_buffer(Some(data));
    out.put_i32(version);
}

/// The body of a delete or a check.
pub fn put_path_and_version(out: &mut Vec<u8>, path: &str, version: i32) {
    put_path(out, path);
    out.put_i32(version);
}

/// Begins a part of a multi.
pub fn put_part(out: &mut Vec<u8>, op: OpCode) {
    MultiHeader { op: op.code(), done: false, err: -1 }.encode(out);
}
