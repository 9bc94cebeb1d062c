//! The lines of a streamed response, such as the change feed.

use reqwest::Response;

use super::Error;

/// Far above one node's data in any encoding, so that only a foreign server reaches it.
const LINE_MAX_BYTES: usize = 1 << 30;

/// Reads a streamed response line by line.
#[derive(Debug)]
pub struct Lines {
    response: Response,
    buffer: Vec<u8>,
    /// Where the next line begins.
    start: usize,
}

impl Lines {
    /// Begins to read the body.
    pub fn new(response: Response) -> Self {
        Lines { response, buffer: Vec::new(), start: 0 }
    }

    /// Whether [`Lines::next`] would return at once. If not, it is time to flush one's output.
    pub fn has_buffered_line(&self) -> bool {
        self.buffer[self.start..].contains(&b'\n')
    }

    /// The next line without its newline; `None` at the end. A last line that lacks the newline is
    /// an error, because the connection was cut.
    pub async fn next(&mut self) -> Result<Option<&[u8]>, Error> {
        let mut searched = self.start;
        loop {
            if let Some(at) = self.buffer[searched..].iter().position(|byte| *byte == b'\n') {
                let start = std::mem::replace(&mut self.start, searched + at + 1);
                return Ok(Some(&self.buffer[start..searched + at]));
            }
            self.buffer.drain(..std::mem::take(&mut self.start));
            searched = self.buffer.len();
            if searched > LINE_MAX_BYTES {
                return Err(Error::malformed(self.response.url(), &"a line is too long"));
            }
            match self.response.chunk().await {
                Ok(Some(chunk)) => self.buffer.extend_from_slice(&chunk),
                Ok(None) if self.buffer.is_empty() => return Ok(None),
                Ok(None) => {
                    let cut = std::io::Error::other("the response ends inside a line");
                    return Err(Error::io(self.response.url(), &cut));
                }
                Err(error) => return Err(Error::io(self.response.url(), &error)),
            }
        }
    }
}
