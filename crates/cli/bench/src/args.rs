//! The options of `oxkeeper bench`.

use std::net::SocketAddr;
use std::net::ToSocketAddrs;
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use command_line::{count, duration, size};
use tls::rustls::ClientConfig;

use crate::Error;
use crate::stream::Endpoint;

/// Puts load on any ZooKeeper-compatible server and measures it.
#[derive(Debug, Clone, clap::Args)]
#[group(id = "load")]
pub struct Args {
    /// Each `host:port`; connections take them in turn.
    #[arg(skip)]
    pub servers: Vec<String>,
    /// The schemes and credentials of every session.
    #[arg(skip)]
    pub logins: Logins,
    /// `None` for plain text.
    #[arg(skip)]
    pub tls: Option<Arc<ClientConfig>>,
    /// What to do: set, create, get, list, multi, mixed[:READ_PERCENT] or load (only makes the keys).
    /// These check their answers, and have defaults of their own: keeper, registry, kafka,
    /// large-values and tree.
    #[arg(long, default_value = "mixed:80")]
    pub workload: Workload,
    /// Connections, each with its own session.
    #[arg(long, default_value_t = 32, value_name = "COUNT", value_parser = count::<usize>)]
    #[arg(default_value_ifs = by_workload(&[("registry", "500"), ("kafka", "1"), ("large-values", "51")]))]
    pub connections: usize,
    /// Requests in flight per connection.
    #[arg(long, default_value_t = 16, value_name = "COUNT", value_parser = count::<usize>)]
    #[arg(default_value_ifs = by_workload(&[("keeper", "64"), ("registry", "1"), ("kafka", "10"), ("large-values", "1")]))]
    pub depth: usize,
    /// Operations a second, whose latency counts from their intended time, or max. Several, with
    /// commas, are measured in turn.
    #[arg(long, default_value = "max", value_delimiter = ',')]
    pub rate: Vec<Rate>,
    /// Data of a node.
    #[arg(long, default_value_t = 1024, value_name = "SIZE", value_parser = size::<usize>)]
    #[arg(default_value_ifs = by_workload(&[("keeper", "256"), ("registry", "128"), ("kafka", "80"), ("multi", "100"), ("large-values", "1000000"), ("tree", "47")]))]
    pub size: usize,
    /// Nodes to work on; for kafka, partitions.
    #[arg(long, default_value_t = 1000, value_name = "COUNT", value_parser = count::<usize>)]
    #[arg(default_value_ifs = by_workload(&[("keeper", "100000"), ("kafka", "100000"), ("tree", "1000000")]))]
    pub keys: usize,
    /// Keys in one folder, which is what a list returns.
    #[arg(long, default_value_t = 100, value_name = "COUNT", value_parser = count::<usize>)]
    pub children: usize,
    /// Time of load before measuring.
    #[arg(long, default_value = "2", value_name = "DURATION", value_parser = duration)]
    pub warmup: Duration,
    /// Time to measure.
    #[arg(long, default_value = "5", value_name = "DURATION", value_parser = duration)]
    pub duration: Duration,
    /// Stop measuring early after this many operations.
    #[arg(long, value_name = "COUNT", value_parser = count::<u64>)]
    pub count: Option<u64>,
    /// Server processes whose CPU time and memory are read.
    #[arg(long, value_delimiter = ',')]
    pub pid: Vec<u32>,
    /// Threads of the load generator.
    #[arg(long, default_value_t = 1, value_name = "COUNT", value_parser = count::<usize>)]
    pub threads: usize,
    /// The node below which everything happens.
    #[arg(long, default_value = "/bench")]
    pub root: String,
    /// Leave the nodes that were made.
    #[arg(long)]
    pub keep: bool,
    /// Session timeout to ask for, ms.
    #[arg(long, default_value_t = 30_000, value_name = "MS")]
    pub timeout_ms: i32,
    /// Print the result as JSON.
    #[arg(skip)]
    pub json: bool,
    /// Write the result as JSON to this file as well.
    #[arg(long)]
    pub json_file: Option<PathBuf>,
}

/// The defaults of an option that depend on the workload.
fn by_workload(
    defaults: &[(&'static str, &'static str)],
) -> Vec<(&'static str, &'static str, &'static str)> {
    defaults.iter().map(|(workload, value)| ("workload", *workload, *value)).collect()
}

/// The operations a second of an open loop. Without it, each reply is followed by a new request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rate(pub Option<u64>);

impl FromStr for Rate {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match count(text.trim_end_matches("/s")) {
            Ok(rate @ 1..=1_000_000_000) => Ok(Rate(Some(rate))),
            _ if text == "max" => Ok(Rate(None)),
            _ => Err("expected max, or 1 to 1000000000 operations a second, such as 500 or 20k"),
        }
    }
}

/// How each session logs in.
#[derive(Clone, Default)]
pub struct Logins {
    /// Schemes with their credentials.
    pub schemes: Vec<(String, String)>,
    /// For SASL.
    pub identity: Option<credentials::Identity>,
}

impl std::fmt::Debug for Logins {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Logins(..)")
    }
}

/// What the connections do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Workload {
    /// setData on a random key.
    Set,
    /// create of a new node.
    Create,
    /// getData of a random key.
    Get,
    /// getChildren2 of a folder of keys.
    List,
    /// getData in this share of cases (percent), else setData.
    Mixed {
        /// Reads in 100 operations.
        read_percent: u8,
    },
    /// Makes the keys and nothing else.
    Load,
    /// A multi of setData on ten random keys.
    Multi,
    /// ClickHouse's mix of get, set, create and list.
    Keeper,
    /// Service discovery with watches and ephemerals.
    Registry,
    /// Kafka's controller rewriting the states of partitions.
    Kafka,
    /// A large value that is rewritten, and read by its watchers.
    LargeValues,
    /// getData in a tree of [real shape](crate::real_shape).
    Tree,
}

const NAMES: [(&str, Workload); 12] = [
    ("set", Workload::Set),
    ("create", Workload::Create),
    ("get", Workload::Get),
    ("list", Workload::List),
    ("multi", Workload::Multi),
    ("mixed", Workload::Mixed { read_percent: 80 }),
    ("load", Workload::Load),
    ("keeper", Workload::Keeper),
    ("registry", Workload::Registry),
    ("kafka", Workload::Kafka),
    ("large-values", Workload::LargeValues),
    ("tree", Workload::Tree),
];

impl FromStr for Workload {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        let (name, share) = word.split_once(':').map_or((word, None), |(a, b)| (a, Some(b)));
        match (NAMES.iter().find(|(known, _)| *known == name), share.map(str::parse)) {
            (None, _) => Err(format!("known are {}", NAMES.map(|(name, _)| name).join(", "))),
            (Some((_, workload)), None) => Ok(*workload),
            _ if name != "mixed" => Err(format!("only mixed takes a share of reads, not {name}")),
            (_, Some(Ok(read_percent @ 0..=100))) => Ok(Workload::Mixed { read_percent }),
            _ => Err("the share of reads is a number from 0 to 100".to_owned()),
        }
    }
}

impl std::fmt::Display for Workload {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Workload::Mixed { read_percent } => write!(f, "mixed:{read_percent}"),
            _ => NAMES
                .iter()
                .filter(|(_, workload)| workload == self)
                .try_for_each(|(name, _)| f.write_str(name)),
        }
    }
}

impl Args {
    /// The defaults of the command line.
    pub fn new(servers: Vec<String>, workload: Workload) -> Self {
        let command = <Args as clap::Args>::augment_args(clap::Command::new("bench"));
        let matches = command.get_matches_from(["bench", "--workload", &workload.to_string()]);
        Args {
            servers,
            ..clap::FromArgMatches::from_arg_matches(&matches).expect("the defaults are valid")
        }
    }

    /// With 1 in place of a count of 0.
    pub(crate) fn checked(&self) -> Result<Self, Error> {
        let refuse = |text: &str| Err(Error::Options(text.to_owned()));
        let mut args = self.clone();
        for (option, count, max) in [
            ("connections", &mut args.connections, 1_000_000),
            ("depth", &mut args.depth, 1_000_000),
            ("keys", &mut args.keys, 1_000_000_000),
            ("children", &mut args.children, 1_000_000_000),
            ("threads", &mut args.threads, 10_000),
        ] {
            if *count > max {
                return refuse(&format!("--{option} can be at most {max}"));
            }
            *count = (*count).max(1);
        }
        match args.workload {
            _ if args.size > 1 << 30 => refuse("--size can be at most 1 GiB"),
            Workload::LargeValues if args.depth > 1 || args.threads > 1 => refuse(
                "large-values has one write in flight and one thread; omit --depth and --threads",
            ),
            Workload::Tree if args.size != Args::new(Vec::new(), Workload::Tree).size => {
                refuse("the values of tree have sizes of their own; omit --size")
            }
            Workload::Keeper | Workload::Kafka if args.keys > 10_000_000 => {
                refuse("--keys can be at most 10000000 for this workload; tree makes larger trees")
            }
            _ => Ok(args),
        }
    }

    /// The servers; names are resolved, IPv4 first.
    pub(crate) fn endpoints(&self) -> Result<Vec<Endpoint>, Error> {
        let endpoint = |server: &String| {
            let host = server.rsplit_once(':').map_or("", |(host, _)| host);
            let host = host.trim_matches(['[', ']']).to_owned();
            Ok(Endpoint { address: resolve(server)?, host, tls: self.tls.clone() })
        };
        self.servers.iter().map(endpoint).collect()
    }
}

fn resolve(server: &str) -> Result<SocketAddr, Error> {
    let addresses = server.to_socket_addrs();
    let addresses = addresses.map_err(|source| Error::Resolve { server: server.into(), source })?;
    let mut addresses: Vec<SocketAddr> = addresses.collect();
    addresses.sort_by_key(SocketAddr::is_ipv6);
    let none = || std::io::Error::new(std::io::ErrorKind::NotFound, "the name has no address");
    let first = addresses.first().copied();
    first.ok_or_else(|| Error::Resolve { server: server.into(), source: none() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn workloads_are_words() {
        for word in ["set", "create", "get", "list", "load", "mixed:50", "large-values"] {
            assert_eq!(word.parse::<Workload>().unwrap().to_string(), word);
        }
        assert_eq!("mixed".parse(), Ok(Workload::Mixed { read_percent: 80 }));
        for bad in ["", "put", "mixed:101", "mixed:x", "get:5"] {
            assert!(bad.parse::<Workload>().is_err(), "{bad}");
        }
    }
}
