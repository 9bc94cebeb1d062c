//! Builds the client of the admin port from URLs, credentials and TLS files.

use std::fmt;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use reqwest::header::HeaderValue;
use reqwest::redirect::Policy;
use reqwest::{Certificate, Identity, Url};
use tls::Reloadable;
use tls::rustls::ClientConfig;

use super::token::OwnPorts;
use super::{AdminClient, CONNECT_TIMEOUT, Error, READ_TIMEOUT, is_client_port};

const DEFAULT_PORT: u16 = 8080;

/// How to authenticate, and whom to trust.
#[derive(Clone, Default)]
pub struct Options {
    /// `digest:user:password`, `ip` or `x509`.
    pub auth: Option<String>,
    /// The certificates to trust for HTTPS, as PEM, instead of the system's.
    pub cacert: Option<PathBuf>,
    /// A client certificate for HTTPS, as PEM, with its key unless `key` is given.
    pub cert: Option<PathBuf>,
    /// The private key of `cert`, as PEM.
    pub key: Option<PathBuf>,
    /// Replaces those three for client ports, where Java's stores count too.
    pub client_port_tls: Option<Arc<ClientConfig>>,
    /// A host name, and the only one of its addresses to connect to.
    pub only_address: Option<(String, SocketAddr)>,
    /// Called when changed TLS files cannot be used. Requests go on with the previous ones.
    pub on_reload_error: Option<fn(&tls::ReloadError)>,
}

/// Omits the credentials.
impl fmt::Debug for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Options").field("cacert", &self.cacert).finish_non_exhaustive()
    }
}

impl Options {
    /// Validates the options. It opens no connection. `urls` must not be empty.
    pub fn open(&self, urls: Vec<Url>) -> Result<AdminClient, Error> {
        let auth = self.auth.as_deref();
        let authorization = auth.map(authorization).transpose()?;
        let args = self.clone();
        let with_tls =
            |tls: &ClientConfig| build(self.builder().tls_backend_preconfigured(tls.clone()));
        let client_port_http = self.client_port_tls.as_deref().map(with_tls).transpose()?;
        let has_own_tls = |url| client_port_http.is_some() && is_client_port(url);
        let is_plain = urls.iter().all(|url| url.scheme() == "http" || has_own_tls(url));
        let files = [&self.cacert, &self.cert, &self.key].into_iter().flatten().cloned().collect();
        let http = Reloadable::new(files, move || args.http_client(is_plain))?;
        Ok(AdminClient {
            http: Arc::new(http),
            client_port_http,
            urls,
            authorization,
            own_ports: OwnPorts::default(),
            options: Arc::new(self.clone()),
        })
    }

    fn http_client(&self, is_plain: bool) -> Result<reqwest::Client, Error> {
        let mut http = self.builder();
        if let Some(path) = &self.cacert {
            let trusted = Certificate::from_pem_bundle(&read(path)?).unwrap_or_default();
            if trusted.is_empty() {
                return Err(Error::Usage(format!("{} has no PEM certificate", path.display())));
            }
            http = http.tls_certs_only(trusted);
        } else if is_plain {
            // A container may have no system certificates, and plain HTTP needs none.
            http = http.tls_certs_only([]);
        }
        if let Some(path) = &self.cert {
            let key = self.key.as_deref().map(read).transpose()?.unwrap_or_default();
            let identity = Identity::from_pem(&[read(path)?, key].join(&b'\n')).map_err(|_| {
                let path = path.display();
                Error::Usage(format!("{path} and --key must be a PEM certificate and its key"))
            })?;
            http = http.identity(identity);
        }
        build(http)
    }

    /// Credentials go to the named servers only: no proxy, no redirect.
    fn builder(&self) -> reqwest::ClientBuilder {
        let builder = reqwest::Client::builder()
            .no_proxy()
            .redirect(Policy::none())
            .http1_only()
            .connect_timeout(CONNECT_TIMEOUT)
            .read_timeout(READ_TIMEOUT);
        match &self.only_address {
            Some((name, address)) => builder.resolve(name, *address),
            None => builder,
        }
    }
}

fn build(http: reqwest::ClientBuilder) -> Result<reqwest::Client, Error> {
    http.build().map_err(|error| {
        let cause = std::error::Error::source(&error).unwrap_or(&error);
        Error::Usage(format!("cannot set up HTTPS: {cause}. Check --cacert, --cert and --key"))
    })
}

fn read(path: &Path) -> Result<Vec<u8>, Error> {
    bounded::read(path, bounded::Limit::Credentials)
        .map_err(|error| Error::Usage(format!("cannot read {}: {error}", path.display())))
}

/// Parses the URL of an admin port. It also accepts `host`, `host:port`, and a URL that ends in
/// `/commands`.
pub fn parse_url(text: &str) -> Result<Url, Error> {
    let text = text.trim();
    let invalid =
        |why: &str| Error::Usage(format!("invalid --admin: {why}; use http://HOST:{DEFAULT_PORT}"));
    let has_scheme = text.contains("://");
    let full = if has_scheme { text.to_owned() } else { format!("http://{text}") };
    let mut url = Url::parse(&full).map_err(|error| invalid(&error.to_string()))?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err(invalid("the scheme must be http or https"));
    }
    if !url.username().is_empty() || url.password().is_some() {
        return Err(invalid("credentials belong in --auth"));
    }
    if !has_scheme && url.port().is_none() && !text.ends_with(":80") {
        url.set_port(Some(DEFAULT_PORT)).map_err(|()| invalid("it has no host"))?;
    }
    let prefix = url.path().trim_end_matches('/').trim_end_matches("/commands").to_owned();
    url.set_path(&prefix);
    url.set_query(None);
    url.set_fragment(None);
    Ok(url)
}

/// The `Authorization` header for `--auth`. It has a space between scheme and credentials, where
/// the option may have a colon.
fn authorization(auth: &str) -> Result<HeaderValue, Error> {
    let invalid = || Error::Usage("--auth must be digest:USER:PASSWORD, ip or x509".to_owned());
    let (scheme, credentials) = auth.split_once([':', ' ']).unwrap_or((auth, ""));
    let text = match scheme {
        "digest" if !credentials.is_empty() => format!("digest {credentials}"),
        "ip" | "x509" => scheme.to_owned(),
        _ => return Err(invalid()),
    };
    let mut value = HeaderValue::from_bytes(text.as_bytes()).map_err(|_| invalid())?;
    value.set_sensitive(true);
    Ok(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_accepted_as_people_type_them() {
        for (typed, meant) in [
            ("zk1", "http://zk1:8080/"),
            (" zk1:9090 ", "http://zk1:9090/"),
            ("[::1]:80", "http://[::1]/"),
            ("https://zk1:8443/commands/", "https://zk1:8443/"),
            ("http://proxy/zk1/", "http://proxy/zk1"),
        ] {
            assert_eq!(parse_url(typed).unwrap().as_str(), meant);
        }
        for typed in ["", "ftp://zk1", "http://user:secret@zk1", "zk1:port"] {
            assert!(!parse_url(typed).unwrap_err().to_string().contains("secret"));
        }
    }

    #[test]
    fn credentials_become_the_header_and_are_never_echoed() {
        assert_eq!(authorization("digest:root:a:b").unwrap(), "digest root:a:b");
        assert_eq!(authorization("digest root:a").unwrap(), "digest root:a");
        assert_eq!(authorization("x509").unwrap(), "x509");
        for auth in ["root:secret", "digest", "digest:a:secret\r\nHost: b"] {
            assert!(!authorization(auth).unwrap_err().to_string().contains("secret"));
        }
    }
}
