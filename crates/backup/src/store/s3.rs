//! A backup in an S3 bucket. Conditional writes of the manifest keep two writers apart.

use std::collections::BTreeMap;
use std::env;
use std::io::{self, Cursor, Read};
use std::time::Duration;

use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt};
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey as Key};
use object_store::path::Path;
use object_store::{
    ClientConfigKey, GetResult, ObjectStore, ObjectStoreExt, PutMode, RetryConfig, UpdateVersion,
};

use super::{Lock, Store, Version};
use crate::error::{Error, Result, refuse};
use crate::manifest;
use crate::runtime::block_on;

/// Larger files are uploaded in parts of this size; S3 takes 10,000 parts.
const PART_BYTES: usize = 16 << 20;
const REMOVALS_IN_FLIGHT: usize = 16;
/// Set to `false`, it allows asking the instance metadata service for credentials.
const METADATA_DISABLED: &str = "AWS_EC2_METADATA_DISABLED";

pub(super) struct Bucket {
    location: String,
    client: AmazonS3,
    prefix: Path,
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
        let mut builder = AmazonS3Builder::new();
        // An empty variable counts as unset.
        for (name, value) in env::vars_os().filter(|(_, value)| !value.is_empty()) {
            let name = name.to_string_lossy().to_ascii_lowercase();
            if let (true, Ok(key)) = (name.starts_with("aws_"), name.parse()) {
                builder = builder.with_config(key, value.to_string_lossy());
            }
        }
        let allows_metadata =
            env::var(METADATA_DISABLED).is_ok_and(|value| value.eq_ignore_ascii_case("false"));
        if !names_credentials(&builder) && !allows_metadata {
            refuse!(
                "there are no credentials for {location}: set AWS_ACCESS_KEY_ID and \
                 AWS_SECRET_ACCESS_KEY, or {METADATA_DISABLED}=false to use the role of this EC2 \
                 instance"
            );
        }
        let endpoint = [Key::S3Endpoint, Key::Endpoint];
        if let Some(endpoint) = endpoint.iter().find_map(|key| builder.get_config_value(key)) {
            let url = admin_client::Url::parse(&endpoint).ok();
            match url.as_ref().map(admin_client::Url::scheme) {
                Some("https") => {}
                Some("http") => builder = builder.with_allow_http(true),
                _ => refuse!("AWS_ENDPOINT_URL must begin with http:// or https://"),
            }
        }
        // The default of 30 s covers a whole response, which may be a large snapshot.
        let client = builder
            .with_config(Key::Client(ClientConfigKey::Timeout), "6h")
            .with_config(Key::Client(ClientConfigKey::ReadTimeout), "120s")
            .with_retry(RetryConfig {
                max_retries: 4,
                retry_timeout: Duration::from_secs(30),
                ..RetryConfig::default()
            })
            .with_bucket_name(bucket)
            .build()
            .map_err(|error| Error::Refused(format!("invalid AWS_* variables: {error}")))?;
        Ok(Bucket { location: location.to_owned(), client, prefix })
    }

    fn path(&self, name: &str) -> Path {
        self.prefix.clone().join(name)
    }

    fn failed(&self, action: &'static str, name: &str) -> impl Fn(object_store::Error) -> Error {
        let place = format!("{}/{name}", self.location.trim_end_matches('/'));
        move |error| {
            let advice = "check the bucket, AWS_ENDPOINT_URL, AWS_REGION and the credentials";
            Error::Io { action, place: place.clone(), cause: format!("{error}; {advice}") }
        }
    }

    fn get(&self, name: &str) -> Result<Option<GetResult>> {
        match block_on(self.client.get(&self.path(name))) {
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            result => result.map(Some).map_err(self.failed("read", name)),
        }
    }

    fn version(&self, e_tag: Option<String>) -> Result<Version> {
        let Some(e_tag) = e_tag else { refuse!("the server of {} sends no ETag", self.location) };
        Ok(Version(e_tag))
    }
}

/// Whether the environment names a source of credentials other than instance metadata.
fn names_credentials(builder: &AmazonS3Builder) -> bool {
    let has = |key| builder.get_config_value(&key).is_some();
    has(Key::AccessKeyId)
        || has(Key::SecretAccessKey)
        || (has(Key::WebIdentityTokenFile) && has(Key::RoleArn))
        || has(Key::ContainerCredentialsRelativeUri)
        || (has(Key::ContainerCredentialsFullUri) && has(Key::ContainerAuthorizationTokenFile))
}

impl Store for Bucket {
    fn location(&self) -> &str {
        &self.location
    }

    fn lock(&self) -> Result<Option<Lock>> {
        Ok(None)
    }

    fn list(&self) -> Result<BTreeMap<String, u64>> {
        let listed = block_on(self.client.list_with_delimiter(Some(&self.prefix)));
        let objects = listed.map_err(self.failed("list", ""))?.objects.into_iter();
        let objects = objects.filter(|object| object.location != self.prefix);
        Ok(objects.filter_map(|it| Some((it.location.filename()?.to_owned(), it.size))).collect())
    }

    fn open(&self, name: &str) -> Result<Option<Box<dyn Read + Send>>> {
        let download = |found: GetResult| {
            let chunks = found.into_stream().map_ok(Vec::from).boxed();
            Box::new(Download { chunks, chunk: Cursor::default() }) as _
        };
        Ok(self.get(name)?.map(download))
    }

    fn create(&self, name: &str, next: &mut dyn FnMut() -> Result<Option<Vec<u8>>>) -> Result<()> {
        let (path, failed) = (self.path(name), self.failed("write", name));
        let mut parts = Parts { next, buffer: Vec::new(), has_ended: false };
        // Most files are log segments, which take one request.
        parts.fill(2 * PART_BYTES)?;
        if parts.has_ended {
            return block_on(self.client.put(&path, parts.buffer.into())).map(drop).map_err(failed);
        }
        let mut upload = block_on(self.client.put_multipart(&path)).map_err(&failed)?;
        let mut send = || {
            while let Some(part) = parts.next_part()? {
                block_on(async { upload.put_part(part.into()).await }).map_err(&failed)?;
            }
            block_on(upload.complete()).map(drop).map_err(&failed)
        };
        send().inspect_err(|_| drop(block_on(upload.abort())))
    }

    fn remove(&self, names: &[String]) -> Result<()> {
        let remove = async |name: &String| match self.client.delete(&self.path(name)).await {
            Err(object_store::Error::NotFound { .. }) => Ok(()),
            result => result.map_err(self.failed("remove", name)),
        };
        block_on(stream::iter(names).map(remove).buffer_unordered(REMOVALS_IN_FLIGHT).try_collect())
    }

    fn read_manifest(&self) -> Result<Option<(Vec<u8>, Version)>> {
        let Some(found) = self.get(manifest::NAME)? else { return Ok(None) };
        let version = self.version(found.meta.e_tag.clone())?;
        let bytes = block_on(found.bytes()).map_err(self.failed("read", manifest::NAME))?;
        Ok(Some((bytes.into(), version)))
    }

    fn swap_manifest(&self, bytes: Vec<u8>, expected: Option<&Version>) -> Result<Option<Version>> {
        use object_store::Error::{AlreadyExists, Precondition};
        let mode = expected.map_or(PutMode::Create, |Version(e_tag)| {
            PutMode::Update(UpdateVersion { e_tag: Some(e_tag.clone()), version: None })
        });
        match block_on(self.client.put_opts(&self.path(manifest::NAME), bytes.into(), mode.into()))
        {
            Ok(written) => self.version(written.e_tag).map(Some),
            Err(AlreadyExists { .. } | Precondition { .. }) => Ok(None),
            Err(error) => Err(self.failed("write", manifest::NAME)(error)),
        }
    }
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
            let Some(chunk) = block_on(self.chunks.next()) else {
                // A stream may not be polled after its end.
                self.chunks = stream::empty().boxed();
                return Ok(0);
            };
            self.chunk = Cursor::new(chunk?);
        }
        self.chunk.read(into)
    }
}
