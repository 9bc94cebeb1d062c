use std::time::Duration;

use der::asn1::GeneralizedTime;

use crate::Error;

/// The time since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timestamp(pub Duration);

impl Timestamp {
    pub(crate) fn seconds(self) -> u64 {
        self.0.as_secs()
    }

    /// The whole seconds and the microseconds.
    pub(crate) fn to_wire(self) -> Result<(GeneralizedTime, i32), Error> {
        let time = GeneralizedTime::from_unix_duration(Duration::from_secs(self.seconds()));
        Ok((time.map_err(|_| Error::Malformed("the time"))?, self.0.subsec_micros() as i32))
    }
}

pub(crate) fn seconds(time: GeneralizedTime) -> u64 {
    time.to_unix_duration().as_secs()
}
