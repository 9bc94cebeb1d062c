//! Integers and length-prefixed strings in MIT's file formats.

/// The unread bytes. An error means that the input is truncated.
pub(crate) struct Fields<'a>(pub(crate) &'a [u8]);

impl<'a> Fields<'a> {
    pub(crate) fn take(&mut self, count: usize) -> Result<&'a [u8], ()> {
        let (taken, rest) = self.0.split_at_checked(count).ok_or(())?;
        self.0 = rest;
        Ok(taken)
    }

    pub(crate) fn number<const BYTES: usize>(&mut self) -> Result<u32, ()> {
        Ok(self.take(BYTES)?.iter().fold(0, |number, byte| number << 8 | u32::from(*byte)))
    }

    /// Length-prefixed bytes.
    pub(crate) fn counted<const BYTES: usize>(&mut self) -> Result<&'a [u8], ()> {
        let count = self.number::<BYTES>()?;
        self.take(count as usize)
    }

    pub(crate) fn text<const BYTES: usize>(&mut self) -> Result<String, ()> {
        Ok(String::from_utf8_lossy(self.counted::<BYTES>()?).into_owned())
    }
}
