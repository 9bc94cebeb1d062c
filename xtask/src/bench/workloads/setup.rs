//! The arrangements of servers that are measured.

use std::any::Any;
use std::net::Ipv4Addr;

use anyhow::Result;
use testkit::ensemble::EnsembleOptions;
use testkit::keys::Keys;
use testkit::process::{free_port, loopback};

use crate::bench::load::Target;
use crate::bench::{Side, ensemble};

/// See `interop/bench/delay.sh`.
const DELAYED_ADDRESS: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);
const HEAP_MB: u32 = 3000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Setup {
    One,
    Three,
    Tls,
    Delay1,
    Delay10,
}

pub struct Servers {
    pub target: Target,
    /// Dropping it stops them.
    _running: Box<dyn Any>,
}

impl Setup {
    /// As on the command line.
    pub fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    pub fn title(self) -> &'static str {
        match self {
            Setup::One => "One server",
            Setup::Three => "Three servers",
            Setup::Tls => "Three servers, with TLS for clients and between them",
            Setup::Delay1 => "Three servers, 1 ms apart each way",
            Setup::Delay10 => "Three servers, 10 ms apart each way",
        }
    }

    pub fn members(self) -> u8 {
        if self == Setup::One { 1 } else { 3 }
    }

    pub fn delay_ms(self) -> Option<u32> {
        match self {
            Setup::Delay1 => Some(1),
            Setup::Delay10 => Some(10),
            _ => None,
        }
    }

    pub fn start(self, side: &Side) -> Result<Servers> {
        let options = side.options.clone().heap_mb(HEAP_MB);
        let voters = ensemble::voters(side.kind, &options, self.members());
        let mut ensemble = match self {
            Setup::One => {
                let server = options.start(side.kind)?;
                return Ok(Servers {
                    target: Target::of_server(&server),
                    _running: Box::new(server),
                });
            }
            Setup::Tls => return with_tls(voters),
            Setup::Three => voters.start()?,
            Setup::Delay1 | Setup::Delay10 => voters.peer_host(DELAYED_ADDRESS.into()).start()?,
        };
        Ok(Servers { target: Target::of_ensemble(&mut ensemble), _running: Box::new(ensemble) })
    }
}

fn with_tls(mut voters: EnsembleOptions) -> Result<Servers> {
    let keys = Keys::make()?;
    let path = |file| keys.path(file).display().to_string();
    for prefix in ["ssl", "ssl.quorum"] {
        voters = voters
            .config(&format!("{prefix}.keyStore.location"), path("server.pem"))
            .config(&format!("{prefix}.trustStore.location"), path("ca.pem"));
    }
    let ports = [free_port()?, free_port()?, free_port()?];
    for (id, port) in (1..).zip(ports) {
        voters = voters.config_of(id, "secureClientPort", port);
    }
    let mut ensemble = voters
        .config("sslQuorum", true)
        .config("secureClientPortAddress", Ipv4Addr::LOCALHOST)
        .config("serverCnxnFactory", "org.apache.zookeeper.server.NettyServerCnxnFactory")
        .start()?;
    let files = [("cacert", "ca.pem"), ("cert", "client.crt"), ("key", "client.key")];
    let options = files.map(|(option, file)| format!("--{option}={}", path(file)));
    let target = Target::of_ensemble(&mut ensemble).through(&ports.map(loopback), options.into());
    Ok(Servers { target, _running: Box::new((ensemble, keys)) })
}
