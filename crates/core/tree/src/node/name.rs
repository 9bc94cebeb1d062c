use crate::memory::allocated;

const INLINE_MAX_BYTES: usize = 30;

/// The last component of a path, in 32 bytes; short ones need no allocation.
#[derive(Clone)]
pub(crate) enum Name {
    Inline { len: u8, bytes: [u8; INLINE_MAX_BYTES] },
    Heap(Box<[u8]>),
}

const _: () = assert!(size_of::<Name>() == 32);

impl Name {
    pub(crate) fn new(source: &[u8]) -> Self {
        if source.len() > INLINE_MAX_BYTES {
            return Name::Heap(source.into());
        }
        let mut bytes = [0; INLINE_MAX_BYTES];
        bytes[..source.len()].copy_from_slice(source);
        Name::Inline { len: source.len() as u8, bytes }
    }

    #[inline]
    pub(crate) fn as_bytes(&self) -> &[u8] {
        match self {
            Name::Inline { len, bytes } => &bytes[..usize::from(*len)],
            Name::Heap(bytes) => bytes,
        }
    }

    /// What a name of this length allocates.
    pub(crate) fn heap_bytes_for(len: usize) -> usize {
        if len > INLINE_MAX_BYTES { allocated(len) } else { 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_every_length_come_back() {
        for len in 0..40 {
            let name = "é-0123456789abcdefghijklmnopqrstuvwxyzABCDEF";
            let name = name.get(..len).unwrap_or("x");
            assert_eq!(Name::new(name.as_bytes()).as_bytes(), name.as_bytes());
        }
    }
}
