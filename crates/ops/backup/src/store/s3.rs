//! A backup in an S3 bucket. Conditional writes of the manifest keep two writers apart.

use std::collections::BTreeMap;
use std::io::{self, Cursor, Read};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use bounded::Limit;
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt};
use object_store::aws::AmazonS3;
use object_store::path::Path;
use object_store::{GetResult, ObjectStore, ObjectStoreExt, PutMode, PutResult, UpdateVersion};
use ops::runtime::wait_for;

use super::directory::LOCK;
use super::s3_client::{self, Clients, is_certificate_refused};
use super::{Lock, Store, Version};
use crate::error::{Error, Result, refuse};
use crate::manifest;

/// Larger files are uploaded in parts of this size; S3 takes 10,000 parts.
const PART_BYTES: usize = 16 << 20;
const REMOVALS_IN_FLIGHT: usize = 16;
/// Some servers allow one write a second to a key.
const SWAP_INTERVAL: Duration = Duration::from_secs(1);
const NO_SUCH_E_TAG: &str = "\"00000000000000000000000000000000\"";

pub(super) struct Bucket {
    location: String,
    client: AmazonS3,
    /// See [`Clients::single_attempt`].
    first_client: Mutex<Option<AmazonS3>>,
    prefix: Path,
    swapped_at: Mutex<Option<Instant>>,
}

impl Bucket {
    /// `rest` is `bucket/prefix`.
    pub fn new(location: &str, rest: &str) -> Result<Self> {
        let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
        let is_name = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
        let is_valid = !bucket.is_empty() && bucket.chars().all(is_name);
        let Some(prefix) = Path::parse(prefix).ok().filter(|_| is_valid) else {
            refuse!("an S3 location has the form s3://BUCKET/PREFIX")
        };
        let Clients { retrying: client, single_attempt } = s3_client::build(location, bucket)?;
        let first_client = Mutex::new(single_attempt);
        let swapped_at = Mutex::default();
        Ok(Bucket { location: location.to_owned(), client, first_client, prefix, swapped_at })
    }

    fn path(&self, name: &str) -> Path {
        self.prefix.clone().join(name)
    }

    fn failed(&self, action: &'static str, name: &str) -> impl Fn(object_store::Error) -> Error {
        let place = format!("{}/{name}", self.location.trim_end_matches('/'));
        move |error| s3_client::explain(action, place.clone(), &error)
    }

    fn get(&self, name: &str) -> Result<Option<GetResult>> {
        let get = |client: &AmazonS3| match wait_for(client.get(&self.path(name))) {
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            result => result.map(Some),
        };
        let first = self.first_client.lock().unwrap_or_else(PoisonError::into_inner).take();
        let result = first.as_ref().map(get);
        let result =
            result.filter(|result| result.as_ref().err().is_none_or(is_certificate_refused));
        result.unwrap_or_else(|| get(&self.client)).map_err(self.failed("read", name))
    }

    /// `None` if the condition of `mode` does not hold.
    fn put(&self, name: &str, bytes: Vec<u8>, mode: PutMode) -> Result<Option<PutResult>> {
        use object_store::Error::{AlreadyExists, Precondition};
        match wait_for(self.client.put_opts(&self.path(name), bytes.into(), mode.into())) {
            Err(AlreadyExists { .. } | Precondition { .. }) => Ok(None),
            result => result.map(Some).map_err(self.failed("write", name)),
        }
    }

    fn version(&self, e_tag: Option<String>) -> Result<Version> {
        let Some(e_tag) = e_tag else { refuse!("the server of {} sends no ETag", self.location) };
        Ok(Version(e_tag))
    }
}

impl Store for Bucket {
    fn location(&self) -> &str {
        &self.location
    }

    fn lock(&self) -> Result<Option<Lock>> {
        Ok(None)
    }

    fn list(&self) -> Result<BTreeMap<String, u64>> {
        let listed = wait_for(self.client.list_with_delimiter(Some(&self.prefix)));
        let objects = listed.map_err(self.failed("list", ""))?.objects.into_iter();
        let objects = objects.filter(|object| object.location != self.prefix);
        Ok(objects
            .filter_map(|object| Some((object.location.filename()?.to_owned(), object.size)))
            .collect())
    }

    fn open(&self, name: &str) -> Result<Option<Box<dyn Read + Send>>> {
        let download = |found: GetResult| {
            let chunks = found.into_stream().map_ok(Vec::from).boxed();
            Box::new(Download { chunks, chunk: Cursor::default() }) as _
        };
        Ok(self.get(name)?.map(download))
    }

    fn create(&self, name: &str, next: &mut dyn FnMut() -> Result<Option<Vec<u8>>>) -> Result<()> {
        let path = self.path(name);
        let failed = self.failed("write", name);
        let mut parts = Parts { next, buffer: Vec::new(), has_ended: false };
        // Most files are log segments, which take one request.
        parts.fill(2 * PART_BYTES)?;
        if parts.has_ended {
            return wait_for(self.client.put(&path, parts.buffer.into())).map(drop).map_err(failed);
        }
        let mut upload = wait_for(self.client.put_multipart(&path)).map_err(&failed)?;
        let mut send = || {
            while let Some(part) = parts.next_part()? {
                wait_for(async { upload.put_part(part.into()).await }).map_err(&failed)?;
            }
            wait_for(upload.complete()).map(drop).map_err(&failed)
        };
        send().inspect_err(|_| drop(wait_for(upload.abort())))
    }

    fn remove(&self, names: &[String]) -> Result<()> {
        let remove = async |name: &String| match self.client.delete(&self.path(name)).await {
            Err(object_store::Error::NotFound { .. }) => Ok(()),
            result => result.map_err(self.failed("remove", name)),
        };
        wait_for(stream::iter(names).map(remove).buffer_unordered(REMOVALS_IN_FLIGHT).try_collect())
    }

    fn read_manifest(&self) -> Result<Option<(Vec<u8>, Version)>> {
        let Some(found) = self.get(manifest::NAME)? else { return Ok(None) };
        let version = self.version(found.meta.e_tag.clone())?;
        let place = std::path::Path::new(&self.location).join(manifest::NAME);
        Limit::Manifest.check(found.meta.size).map_err(Error::io("read", &place))?;
        let bytes = wait_for(found.bytes()).map_err(self.failed("read", manifest::NAME))?;
        Ok(Some((bytes.into(), version)))
    }

    fn swap_manifest(&self, bytes: Vec<u8>, expected: Option<&Version>) -> Result<Option<Version>> {
        let mode = expected.map_or(PutMode::Create, |Version(e_tag)| if_match(e_tag));
        let mut swapped_at = self.swapped_at.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(at) = *swapped_at {
            thread::sleep(SWAP_INTERVAL.saturating_sub(at.elapsed()));
        }
        let written = self.put(manifest::NAME, bytes, mode);
        *swapped_at = Some(Instant::now());
        written?.map(|written| self.version(written.e_tag)).transpose()
    }

    fn check_swaps(&self) -> Result<()> {
        self.put(LOCK, b"1".to_vec(), PutMode::Overwrite)?;
        let replaced = self.put(LOCK, b"2".to_vec(), if_match(NO_SUCH_E_TAG));
        // No reader minds one that is left.
        let _ = self.remove(&[LOCK.to_owned()]);
        let problem = match replaced {
            Ok(None) => return Ok(()),
            Ok(Some(_)) => "ignores",
            Err(Error::Io { cause, .. }) if cause.contains("NotImplemented") => "refuses",
            Err(error) => return Err(error),
        };
        refuse!(
            "the server of {} {problem} conditional writes (If-Match), so two backups could destroy \
             each other's files. Upgrade it, or back up to a directory",
            self.location
        )
    }
}

fn if_match(e_tag: &str) -> PutMode {
    PutMode::Update(UpdateVersion { e_tag: Some(e_tag.to_owned()), version: None })
}

/// Cuts chunks into parts of equal size, which some servers require.
struct Parts<'a> {
    next: &'a mut dyn FnMut() -> Result<Option<Vec<u8>>>,
    buffer: Vec<u8>,
    has_ended: bool,
}

impl Parts<'_> {
    fn fill(&mut self, bytes: usize) -> Result<()> {
        while self.buffer.len() < bytes && !self.has_ended {
            match (self.next)()? {
                Some(chunk) if self.buffer.is_empty() => self.buffer = chunk,
                Some(chunk) => self.buffer.extend_from_slice(&chunk),
                None => self.has_ended = true,
            }
        }
        Ok(())
    }

    fn next_part(&mut self) -> Result<Option<Vec<u8>>> {
        self.fill(PART_BYTES)?;
        let rest = self.buffer.split_off(PART_BYTES.min(self.buffer.len()));
        Ok(Some(std::mem::replace(&mut self.buffer, rest)).filter(|part| !part.is_empty()))
    }
}

struct Download {
    chunks: BoxStream<'static, object_store::Result<Vec<u8>>>,
    chunk: Cursor<Vec<u8>>,
}

impl Read for Download {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.chunk.position() == self.chunk.get_ref().len() as u64 {
            let Some(chunk) = wait_for(self.chunks.next()) else {
                // A stream may not be polled after its end.
                self.chunks = stream::empty().boxed();
                return Ok(0);
            };
            self.chunk = Cursor::new(chunk?);
        }
        self.chunk.read(into)
    }
}
