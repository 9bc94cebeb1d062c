//! The packets of SASL authentication between servers.

use proto::jute::{Limits, Put, Reader};

use super::{Decoded, Error};

/// The magic number of a quorum SASL packet. A server that reads the first bytes of a connection
/// uses it to detect that the peer wants to authenticate.
const MAGIC: i64 = 0xa0db_cafe_cafe_1234_u64.wrapping_neg() as i64;

/// Larger than any SASL token: Windows Kerberos tickets take up to 48,000 bytes.
const TOKEN_MAX_BYTES: usize = 64 << 10;

/// The status of a SASL exchange.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuorumAuthStatus {
    /// The other side has to answer.
    InProgress,
    /// Authentication succeeded.
    Success,
    /// Authentication failed.
    Refused,
}

/// A packet of the SASL exchange that precedes all other traffic between two servers.
///
/// Source: `QuorumAuth`, `SaslQuorumAuthServer`, `SaslQuorumAuthLearner`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumAuthPacket {
    /// The status of the exchange.
    pub status: QuorumAuthStatus,
    /// The token of the SASL mechanism.
    pub token: Option<Vec<u8>>,
}

impl QuorumAuthPacket {
    /// Whether these bytes can be the start of a SASL exchange.
    pub fn may_begin(received: &[u8]) -> bool {
        received.iter().zip(MAGIC.to_be_bytes()).all(|(got, wanted)| *got == wanted)
    }

    /// Appends the packet.
    pub fn encode(&self, out: &mut Vec<u8>) {
        out.put_i64(MAGIC);
        out.put_i32(match self.status {
            QuorumAuthStatus::InProgress => 0,
            QuorumAuthStatus::Success => 1,
            QuorumAuthStatus::Refused => -1,
        });
        out.put_buffer(self.token.as_deref());
    }

    /// Reads the packet from what was received so far.
    pub fn decode(received: &[u8]) -> Result<Decoded<Self>, Error> {
        let limits = Limits { max_buffer_bytes: TOKEN_MAX_BYTES, extra_bytes: 0 };
        let mut r = Reader::with_limits(received, limits);
        match read(&mut r) {
            Err(Error::Jute(proto::jute::Error::UnexpectedEnd { .. })) => Ok(Decoded::Incomplete),
            Err(error) => Err(error),
            Ok(value) => Ok(Decoded::Whole { value, bytes: r.position() }),
        }
    }
}

fn read(r: &mut Reader<'_>) -> Result<QuorumAuthPacket, Error> {
    let magic = r.i64()?;
    if magic != MAGIC {
        return Err(Error::NotQuorumAuth(magic));
    }
    // Java treats an unknown status as a failure.
    let status = match r.i32()? {
        0 => QuorumAuthStatus::InProgress,
        1 => QuorumAuthStatus::Success,
        _ => QuorumAuthStatus::Refused,
    };
    Ok(QuorumAuthPacket { status, token: r.buffer()?.map(<[u8]>::to_vec) })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What `QuorumAuthPacket` writes for status 1 and the token "ok".
    const JAVA: &[u8] = b"\x5f\x24\x35\x01\x35\x01\xed\xcc\x00\x00\x00\x01\x00\x00\x00\x02ok";

    #[test]
    fn a_packet_is_written_as_in_java() {
        let packet =
            QuorumAuthPacket { status: QuorumAuthStatus::Success, token: Some(b"ok".to_vec()) };
        let mut out = Vec::new();
        packet.encode(&mut out);
        assert_eq!(out, JAVA);
        let whole = Decoded::Whole { value: packet, bytes: JAVA.len() };
        assert_eq!(QuorumAuthPacket::decode(&[JAVA, b"more"].concat()), Ok(whole));
        for end in 0..JAVA.len() {
            assert_eq!(QuorumAuthPacket::decode(&JAVA[..end]), Ok(Decoded::Incomplete));
            assert!(QuorumAuthPacket::may_begin(&JAVA[..end]));
        }
    }

    #[test]
    fn other_protocols_are_told_apart() {
        assert!(!QuorumAuthPacket::may_begin(b"\0\0\0\x38"));
        assert!(!QuorumAuthPacket::may_begin(&11_i32.to_be_bytes()));
        assert_eq!(QuorumAuthPacket::decode(&[0; 20]), Err(Error::NotQuorumAuth(0)));
        let long = [&JAVA[..12], &i32::MAX.to_be_bytes()].concat();
        assert!(matches!(QuorumAuthPacket::decode(&long), Err(Error::Jute(_))));
    }
}
