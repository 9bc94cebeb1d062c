use std::fmt;

/// A transaction id: the leader's epoch in the upper half, a counter in the lower.
///
/// Displays as Java logs it: lower-case hex without padding, `0x` in front.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Zxid(pub i64);

impl Zxid {
    /// Before the first transaction.
    pub const ZERO: Zxid = Zxid(0);

    /// The first zxid of an epoch, which names no transaction.
    pub fn new(epoch: u32, counter: u32) -> Self {
        Zxid(((epoch as i64) << 32) | counter as i64)
    }

    /// The epoch half.
    pub fn epoch(self) -> u32 {
        (self.0 >> 32) as u32
    }

    /// The counter half.
    pub fn counter(self) -> u32 {
        self.0 as u32
    }

    /// The zxid that follows in the same epoch.
    pub fn next(self) -> Self {
        Zxid(self.0.wrapping_add(1))
    }

    /// Whether this zxid may directly follow `last` in a log. The counter of an epoch starts after
    /// `initial_counter`, which is 0 unless `zookeeper.testingonly.initialZxid` is set.
    pub fn follows(self, last: Zxid, initial_counter: u32) -> bool {
        // Logs of a rollover test stay readable after the property is removed.
        const ROLLOVER_TEST_MIN: u32 = 0xffff_0000;
        let Some(before) = self.counter().checked_sub(1) else { return false };
        let starts_epoch = before == 0 || before == initial_counter || before >= ROLLOVER_TEST_MIN;
        self == last.next() || (self.epoch() > last.epoch() && starts_epoch)
    }

    /// Reads a zxid in decimal, or in hex after `0x`.
    pub fn parse(text: &str) -> Option<Self> {
        let hex = text.strip_prefix("0x").or_else(|| text.strip_prefix("0X"));
        let zxid = i64::from_str_radix(hex.unwrap_or(text), if hex.is_some() { 16 } else { 10 });
        zxid.ok().filter(|zxid| *zxid >= 0).map(Zxid)
    }
}

impl fmt::Display for Zxid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "0x{:x}", self.0)
    }
}

/// A session id; the top byte is the id of the server that made it. 0 is no session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct SessionId(pub i64);

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "0x{:x}", self.0)
    }
}

/// A member of the ensemble (`myid`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct ServerId(pub i64);

impl fmt::Display for ServerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}
