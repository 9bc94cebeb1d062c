//! An S3 server in memory, with the quirks of real ones. It has no bulk delete.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;

use testkit::keys::Keys;
use tls::rustls::pki_types::pem::PemObject;
use tls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tls::rustls::{ServerConfig, ServerConnection, StreamOwned, crypto};

use super::*;

#[derive(Default)]
pub struct Quirks {
    pub ignores_conditions: bool,
    /// One write a second to a key.
    pub has_write_rate: bool,
    /// So many requests get a 503 at first.
    pub failures: u32,
}

#[derive(Default)]
pub struct State {
    quirks: Quirks,
    pub objects: BTreeMap<String, (Vec<u8>, Instant)>,
}

#[derive(Clone)]
pub struct Mock(Arc<Mutex<State>>);

impl Mock {
    /// Points the shell at it.
    pub fn start(shell: &mut Shell, quirks: Quirks, keys: Option<&Keys>) -> Self {
        let mock = Mock(Arc::new(Mutex::new(State { quirks, ..State::default() })));
        let (port, listener) = testkit::process::free_listener().unwrap();
        let (served, tls) = (mock.clone(), keys.map(tls_config));
        let scheme = if tls.is_some() { "https" } else { "http" };
        thread::spawn(move || {
            for socket in listener.incoming().flatten() {
                let (mock, tls) = (served.clone(), tls.clone().map(ServerConnection::new));
                thread::spawn(move || match tls {
                    Some(tls) => mock.serve(StreamOwned::new(tls.unwrap(), socket)),
                    None => mock.serve(socket),
                });
            }
        });
        shell.env.extend([
            ("AWS_ENDPOINT_URL", format!("{scheme}://127.0.0.1:{port}")),
            ("AWS_ACCESS_KEY_ID", "key".to_owned()),
            ("AWS_SECRET_ACCESS_KEY", "secret".to_owned()),
        ]);
        mock
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    fn serve(&self, socket: impl Read + Write) -> io::Result<()> {
        let mut socket = BufReader::new(socket);
        loop {
            let lines = socket.by_ref().lines().map_while(Result::ok);
            let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
            let Some(request) = head.first() else { return Ok(()) };
            let header = |name: &str| head.iter().find_map(|line| line.strip_prefix(name));
            let mut body = vec![0; header("content-length: ").map_or(0, |it| it.parse().unwrap())];
            socket.read_exact(&mut body)?;
            let conditions = (header("if-match: "), header("if-none-match: ").is_some());
            let (status, content, e_tag) = self.state().answer(request, conditions, body);
            let head = format!(
                "HTTP/1.1 {status} S3\r\nContent-Length: {}\r\nETag: {e_tag}\r\n\
                 Last-Modified: Thu, 01 Jan 2026 00:00:00 GMT\r\n\r\n",
                content.len()
            );
            socket.get_mut().write_all(&[head.as_bytes(), &content].concat())?;
            socket.get_mut().flush()?;
        }
    }
}

impl State {
    fn answer(
        &mut self,
        request: &str,
        (if_match, if_absent): (Option<&str>, bool),
        body: Vec<u8>,
    ) -> (u16, Vec<u8>, String) {
        let e_tag = |bytes: &[u8]| format!("\"{:032x}\"", crc32fast::hash(bytes));
        let empty = |status| (status, Vec::new(), e_tag(&body));
        let (method, target) = request.trim_end_matches(" HTTP/1.1").split_once(' ').unwrap();
        let key = target.strip_prefix("/backups/").filter(|key| !key.starts_with('?'));
        let old = key.and_then(|key| self.objects.get(key));
        let is_refused = (if_absent && old.is_some())
            || (if_match.is_some() && if_match != old.map(|(it, _)| e_tag(it)).as_deref());
        let is_early = old.is_some_and(|(_, at)| at.elapsed() < Duration::from_secs(1));
        match (method, key) {
            _ if self.quirks.failures > 0 => {
                self.quirks.failures -= 1;
                empty(503)
            }
            ("PUT", _) if is_early && self.quirks.has_write_rate => empty(429),
            ("PUT", _) if is_refused && !self.quirks.ignores_conditions => empty(412),
            ("PUT", Some(key)) => {
                self.objects.insert(key.to_owned(), (body.clone(), Instant::now()));
                empty(200)
            }
            ("DELETE", Some(key)) => {
                self.objects.remove(key);
                empty(204)
            }
            ("GET", Some(_)) => old.map_or(empty(404), |(it, _)| (200, it.clone(), e_tag(it))),
            ("GET", None) => (200, self.listing().into_bytes(), e_tag(&[])),
            _ => empty(400),
        }
    }

    fn listing(&self) -> String {
        let item = |(key, (bytes, _)): (&String, &(Vec<u8>, _))| {
            format!(
                "<Contents><Key>{key}</Key><Size>{}</Size>\
                 <LastModified>2026-01-01T00:00:00Z</LastModified></Contents>",
                bytes.len()
            )
        };
        let items: String = self.objects.iter().map(item).collect();
        format!("<ListBucketResult>{items}</ListBucketResult>")
    }
}

fn tls_config(keys: &Keys) -> Arc<ServerConfig> {
    let pem = keys.path("server.pem");
    let certificate = CertificateDer::from_pem_file(&pem).unwrap();
    let key = PrivateKeyDer::from_pem_file(&pem).unwrap();
    let builder = ServerConfig::builder_with_provider(crypto::aws_lc_rs::default_provider().into());
    let builder = builder.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    Arc::new(builder.with_single_cert(vec![certificate], key).unwrap())
}
