//! Prints a trace file (`TraceFormatter`): requests with the time at which they passed.

use std::fs::File;
use std::io::{BufReader, Read};

use proto::OpCode;
use proto::jute::Reader;

use crate::toolkit::java_date::DateFormatter;
use crate::toolkit::txnlog::record::op_name;
use crate::toolkit::{Console, Failure, Settings, finish};

const HEAD_LEN: usize = 41;

/// Runs the tool with its arguments and returns its exit code. The end of the file is an error, as in
/// Java: traces end with the server that wrote them.
pub fn run(words: &[String], _: Settings, console: &mut Console<'_>) -> u8 {
    let result = match words {
        [file] => print(file, console),
        _ => Err(Failure::invocation("USAGE: TraceFormatter trace_file")),
    };
    finish(result, console)
}

fn print(file: &str, console: &mut Console<'_>) -> Result<(), Failure> {
    let refuse = |error| Failure::runtime(format!("{file} cannot be read: {error}"));
    let end = || Failure::runtime(format!("{file}: unexpected end of file"));
    let mut input = BufReader::new(File::open(file).map_err(refuse)?);
    let dates = DateFormatter::system();
    while !console.is_closed() {
        let mut head = [0; HEAD_LEN];
        input.read_exact(&mut head).map_err(|_| end())?;
        let head = Head::decode(&head).map_err(|error| Failure::runtime(error.to_string()))?;
        let length = u64::try_from(head.len)
            .map_err(|_| Failure::runtime(format!("{file} has a record of {} bytes", head.len)))?;
        let mut body = Vec::new();
        if input.by_ref().take(length).read_to_end(&mut body).map_err(refuse)? as u64 != length {
            return Err(end());
        }
        let path = head.path(&body).map_err(|error| Failure::runtime(error.to_string()))?;
        console.line(format_args!(
            "{}: {} id=0x{:x} cxid={} op={} zxid=0x{:x} txnType={} len={} path={path}",
            dates.short(head.time_ms),
            char::from(head.what),
            head.session,
            head.cxid,
            op_name(head.op),
            head.zxid,
            head.txn_type,
            head.len,
        ));
    }
    Ok(())
}

/// What stands before each request.
struct Head {
    /// A letter for the place that the request passed.
    what: u8,
    time_ms: i64,
    session: i64,
    cxid: i32,
    zxid: i64,
    txn_type: i32,
    op: i32,
    len: i32,
}

impl Head {
    fn decode(bytes: &[u8; HEAD_LEN]) -> Result<Self, proto::jute::Error> {
        let [what, rest @ ..] = bytes;
        let mut r = Reader::new(rest);
        Ok(Head {
            what: *what,
            time_ms: r.i64()?,
            session: r.i64()?,
            cxid: r.i32()?,
            zxid: r.i64()?,
            txn_type: r.i32()?,
            op: r.i32()?,
            len: r.i32()?,
        })
    }

    /// Most requests begin with their path.
    fn path(&self, body: &[u8]) -> Result<String, proto::jute::Error> {
        if body.is_empty() || OpCode::from_code(self.op) == Some(OpCode::CreateSession) {
            return Ok("n/a".to_owned());
        }
        let path = Reader::new(body).buffer()?;
        Ok(String::from_utf8_lossy(path.unwrap_or_default()).into_owned())
    }
}
