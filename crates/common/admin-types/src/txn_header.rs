//! A transaction header in hex, as the `/backup` routes send it and a backup's manifest stores it.
//! Two histories have the same transaction at a zxid if these texts are equal.

use std::ops::Range;

use proto::TxnHeader;

/// The time follows the session (8 bytes), the cxid (4) and the zxid (8); a byte has two digits.
const TIME_DIGITS: Range<usize> = 40..56;

/// The header's bytes as a log has them, in lower-case hex.
pub fn to_hex(header: &TxnHeader) -> String {
    let mut bytes = Vec::new();
    header.encode(&mut bytes);
    hex::encode(bytes)
}

/// The time in a result of [`to_hex`], in ms since 1970.
pub fn time_ms(hex: &str) -> Option<i64> {
    i64::from_str_radix(hex.get(TIME_DIGITS)?, 16).ok()
}

#[cfg(test)]
mod tests {
    use proto::{SessionId, Zxid};

    use super::*;

    #[test]
    fn the_stored_form_is_stable() {
        let header =
            TxnHeader { client_id: SessionId(1), cxid: 2, zxid: Zxid(3), time_ms: 0xab, op: 5 };
        let hex = to_hex(&header);
        assert_eq!(hex, "000000000000000100000002000000000000000300000000000000ab00000005");
        assert_eq!(time_ms(&hex), Some(0xab));
    }
}
