use std::fmt;

use triomphe::ThinArc;

/// A znode's data: null or bytes, shared, eight bytes as a handle.
///
/// Null and empty are different values in ZooKeeper and stay different on disk.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Data(Option<ThinArc<(), u8>>);

impl Data {
    /// The null value.
    pub const NULL: Data = Data(None);

    /// Shares a copy of `bytes`.
    pub fn new(bytes: &[u8]) -> Self {
        Data(Some(ThinArc::from_header_and_slice((), bytes)))
    }

    /// The bytes; `None` is null.
    #[inline]
    pub fn bytes(&self) -> Option<&[u8]> {
        self.0.as_ref().map(|arc| &arc.slice)
    }

    /// The length in bytes; null counts as 0.
    #[inline]
    pub fn len(&self) -> usize {
        self.bytes().map_or(0, <[u8]>::len)
    }

    /// Whether there are no bytes (null or empty).
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl From<Option<&[u8]>> for Data {
    fn from(bytes: Option<&[u8]>) -> Self {
        bytes.map_or(Data::NULL, Data::new)
    }
}

impl fmt::Debug for Data {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        DataRef::from(self).fmt(f)
    }
}

/// Borrowed data, which may or may not be part of a [`Data`].
#[derive(Clone, Copy)]
pub enum DataRef<'a> {
    /// Keeping it takes a copy.
    Bytes(&'a [u8]),
    /// Keeping it takes a reference count.
    Shared(&'a Data),
}

impl<'a> DataRef<'a> {
    /// The null value.
    pub const NULL: DataRef<'static> = DataRef::Shared(&Data::NULL);

    /// The bytes; `None` is null.
    #[inline]
    pub fn bytes(self) -> Option<&'a [u8]> {
        match self {
            DataRef::Bytes(bytes) => Some(bytes),
            DataRef::Shared(data) => data.bytes(),
        }
    }

    /// The length in bytes; null counts as 0.
    #[inline]
    pub fn len(self) -> usize {
        self.bytes().map_or(0, <[u8]>::len)
    }

    /// Whether there are no bytes (null or empty).
    pub fn is_empty(self) -> bool {
        self.len() == 0
    }

    /// The data to keep.
    pub fn to_data(self) -> Data {
        match self {
            DataRef::Bytes(bytes) => Data::new(bytes),
            DataRef::Shared(data) => data.clone(),
        }
    }
}

impl<'a> From<&'a Data> for DataRef<'a> {
    fn from(data: &'a Data) -> Self {
        DataRef::Shared(data)
    }
}

impl<'a> From<Option<&'a [u8]>> for DataRef<'a> {
    fn from(bytes: Option<&'a [u8]>) -> Self {
        bytes.map_or(DataRef::NULL, DataRef::Bytes)
    }
}

impl fmt::Debug for DataRef<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.bytes() {
            None => f.write_str("null"),
            Some(bytes) => write!(f, "b\"{}\"", bytes.escape_ascii()),
        }
    }
}
