//! Keys whose content is known exactly, because one session reads and writes each.

use proto::jute::Reader;
use proto::{OpCode, Stat};

use super::{Fault, expect};
use crate::outbox::Sent;

/// The version of a key after a failed request. As an expected version it matches any.
const UNKNOWN: i32 = -1;

/// Makes the value that a key has at a version. Every eight bytes depend on both.
pub struct Values(Vec<u8>);

impl Values {
    pub fn new(size: usize) -> Self {
        Values(vec![0; size])
    }

    pub fn get(&mut self, key: usize, version: i32) -> &[u8] {
        let mut word =
            ((key as u64) << 32 | u64::from(version as u32)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let (words, rest) = self.0.as_chunks_mut();
        for bytes in words {
            *bytes = word.to_le_bytes();
            word = word.wrapping_add(0x2545_f491_4f6c_dd1d);
        }
        rest.fill(word as u8);
        &self.0
    }
}

pub struct Keys {
    /// After the requests that were sent.
    versions: Vec<i32>,
    values: Values,
}

impl Keys {
    pub fn new(count: usize, size: usize) -> Self {
        Keys { versions: vec![0; count], values: Values::new(size) }
    }

    pub fn get(&self, key: usize) -> Sent {
        Sent { op: OpCode::GetData, key, version: self.versions[key] }
    }

    /// A write, whose version is the one that it replaces, and its value.
    pub fn set(&mut self, op: OpCode, key: usize) -> (Sent, &[u8]) {
        let version = self.versions[key];
        if version != UNKNOWN {
            self.versions[key] = version.wrapping_add(1);
        }
        (Sent { op, key, version }, self.values.get(key, self.versions[key]))
    }

    pub fn forget(&mut self, key: usize) {
        self.versions[key] = UNKNOWN;
    }

    pub fn check_get(&mut self, sent: Sent, body: &mut Reader<'_>) -> Result<(), Fault> {
        let data = body.buffer()?;
        let stat = Stat::decode(body)?;
        if self.versions[sent.key] == UNKNOWN {
            return Ok(());
        }
        expect(stat.version == sent.version, "a read has not the version last written")?;
        expect(data == Some(self.values.get(sent.key, sent.version)), "a read has other data")
    }

    pub fn check_set(&self, sent: Sent, body: &mut Reader<'_>) -> Result<(), Fault> {
        let is_next = Stat::decode(body)?.version == sent.version.wrapping_add(1);
        expect(is_next || self.versions[sent.key] == UNKNOWN, "a write has not the next version")
    }
}

#[cfg(test)]
mod tests {
    use proto::jute::Put;

    use super::*;

    #[test]
    fn a_stale_or_foreign_value_is_wrong_unless_a_write_has_failed() {
        let is_right = |keys: &mut Keys, sent, (key, data_version, version)| {
            let mut reply = Vec::new();
            reply.put_buffer(Some(Values::new(20).get(key, data_version)));
            Stat { version, ..Stat::default() }.encode(&mut reply);
            keys.check_get(sent, &mut Reader::new(&reply)).is_ok()
        };
        let mut keys = Keys::new(2, 20);
        keys.set(OpCode::SetData, 1);
        let sent = keys.get(1);
        let answers = [(1, 1, 1), (1, 0, 0), (1, 0, 1), (0, 1, 1), (1, 2, 2)];
        assert_eq!(
            answers.map(|it| is_right(&mut keys, sent, it)),
            [true, false, false, false, false]
        );
        keys.forget(1);
        assert!(is_right(&mut keys, sent, (1, 0, 0)));
    }
}
