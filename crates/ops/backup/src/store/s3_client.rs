//! The S3 client as the `AWS_*` variables configure it, and what its errors mean.

use std::env;
use std::time::Duration;

use bounded::Limit;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey as Key};
use object_store::{BackoffConfig, Certificate, ClientConfigKey, ClientOptions, RetryConfig};
use ops::admin_port;

use crate::error::{Error, Result, refuse};

/// Set to `false`, it allows asking the instance metadata service for credentials.
const METADATA_DISABLED: &str = "AWS_EC2_METADATA_DISABLED";
const CA_BUNDLE: &str = "AWS_CA_BUNDLE";
/// How long a request is repeated after a lost connection, a 429 or a 5xx.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) struct Clients {
    pub retrying: AmazonS3,
    /// For the first request over TLS: the other takes a refused certificate for an outage.
    pub single_attempt: Option<AmazonS3>,
}

pub(super) fn build(location: &str, bucket: &str) -> Result<Clients> {
    let mut builder = AmazonS3Builder::new().with_client_options(with_authorities()?);
    let mut is_plain = false;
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
        let url = admin_port::Url::parse(&endpoint).ok();
        match url.as_ref().map(admin_port::Url::scheme) {
            Some("https") => {}
            Some("http") => {
                builder = builder.with_allow_http(true);
                is_plain = true;
            }
            _ => refuse!("AWS_ENDPOINT_URL must begin with http:// or https://"),
        }
    }

    // The default of 30 s covers a whole response, which may be a large snapshot.
    let builder = builder
        .with_config(Key::Client(ClientConfigKey::Timeout), "6h")
        .with_config(Key::Client(ClientConfigKey::ReadTimeout), "120s")
        .with_disable_bulk_delete(true)
        .with_bucket_name(bucket);
    let build = |max_retries| {
        let init_backoff = Duration::from_millis(250);
        let max_backoff = Duration::from_secs(4);
        let backoff = BackoffConfig { init_backoff, max_backoff, base: 2.0 };
        let retry = RetryConfig { backoff, max_retries, retry_timeout: RETRY_TIMEOUT };
        let built = builder.clone().with_retry(retry).build();
        built
            .map_err(|error| Error::Refused(format!("invalid AWS_* variables: {}", causes(&error))))
    };
    let single_attempt = (!is_plain).then(|| build(0)).transpose()?;
    Ok(Clients { retrying: build(1000)?, single_attempt })
}

fn with_authorities() -> Result<ClientOptions> {
    let Some(path) = env::var_os(CA_BUNDLE).filter(|path| !path.is_empty()) else {
        return Ok(ClientOptions::new());
    };
    let name = path.display();
    let pem = bounded::read(&path, Limit::Credentials)
        .map_err(|error| Error::Refused(format!("cannot read {CA_BUNDLE}={name}: {error}")))?;
    let certificates = Certificate::from_pem_bundle(&pem).unwrap_or_default();
    if certificates.is_empty() {
        refuse!("{CA_BUNDLE}={name} has no valid certificate; name a PEM file of authorities");
    }
    Ok(certificates.into_iter().fold(ClientOptions::new(), ClientOptions::with_root_certificate))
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

/// The library's own text ends before the cause of a failed connection.
fn causes(error: &dyn std::error::Error) -> String {
    let innermost = std::iter::successors(Some(error), |error| error.source()).last();
    let text = error.to_string();
    let cause = innermost.unwrap_or(error).to_string();
    if text.contains(&cause) { text } else { format!("{text}: {cause}") }
}

pub(super) fn is_certificate_refused(error: &object_store::Error) -> bool {
    causes(error).contains("invalid peer certificate")
}

pub(super) fn explain(action: &'static str, place: String, error: &object_store::Error) -> Error {
    let cause = causes(error);
    let is_full = ["507 Insufficient Storage", "QuotaExceeded", "StorageFull"];
    if is_full.iter().any(|text| cause.contains(text)) {
        return Error::Full { place, cause };
    }
    let advice = if is_certificate_refused(error) {
        "check the host in AWS_ENDPOINT_URL, and name a private authority's PEM file in \
                 AWS_CA_BUNDLE"
    } else {
        "check the bucket, AWS_ENDPOINT_URL, AWS_REGION and the credentials"
    };
    Error::Io { action, place, cause: format!("{cause}; {advice}") }
}
