//! Length-prefixed frames.

use thiserror::Error;

/// A frame length that is negative or above the limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("invalid frame length {length}, allowed are 0 to {max_bytes} (jute.maxbuffer)")]
pub struct BadLength {
    /// The length in the frame's prefix.
    pub length: i32,
    /// The limit.
    pub max_bytes: usize,
}

/// The frame at the start of a receive buffer.
#[derive(Debug, PartialEq, Eq)]
pub enum FrameHead<'a> {
    /// A complete frame, without its length prefix.
    Whole(&'a [u8]),
    /// An incomplete frame.
    Partial,
}

/// Finds the frame of at most `max_bytes` at the start of `bytes`.
///
/// The length is checked as soon as the prefix is complete, before any memory is allocated for it.
pub fn next_frame(bytes: &[u8], max_bytes: usize) -> Result<FrameHead<'_>, BadLength> {
    let Some((head, rest)) = bytes.split_first_chunk::<4>() else {
        return Ok(FrameHead::Partial);
    };
    let length = i32::from_be_bytes(*head);
    let Some(length_bytes) = usize::try_from(length).ok().filter(|len| *len <= max_bytes) else {
        return Err(BadLength { length, max_bytes });
    };
    Ok(rest.get(..length_bytes).map_or(FrameHead::Partial, FrameHead::Whole))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_come_one_after_the_other() {
        let bytes = [0, 0, 0, 2, 7, 8, 0, 0, 0, 0, 0, 0];
        assert_eq!(next_frame(&bytes, 10), Ok(FrameHead::Whole(&[7, 8])));
        assert_eq!(next_frame(&bytes[6..], 10), Ok(FrameHead::Whole(&[])));
        assert_eq!(next_frame(&bytes[10..], 10), Ok(FrameHead::Partial));
        assert_eq!(next_frame(&bytes[..5], 10), Ok(FrameHead::Partial));
    }

    #[test]
    fn a_bad_length_is_seen_before_its_bytes() {
        assert_eq!(next_frame(&[0, 0, 0, 3], 2), Err(BadLength { length: 3, max_bytes: 2 }));
        let telnet = [0xff, 0xf4, 0xff, 0xfd];
        assert_eq!(next_frame(&telnet, 2), Err(BadLength { length: -720_899, max_bytes: 2 }));
    }
}
