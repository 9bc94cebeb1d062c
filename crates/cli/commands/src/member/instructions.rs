//! Tells the operator how to start a new server with the settings of the others.

use admin_types::members::List;
use admin_types::settings::{Report, Setting};
use command_line::{Failure, Output, escape_controls};
use config::{keys, secrets};

use super::new_server::NewServer;

/// The printed file has its own values for these.
const OWN_KEYS: [&str; 7] = [
    "dataDir",
    "clientPort",
    "tickTime",
    "initLimit",
    "syncLimit",
    "reconfigEnabled",
    "standaloneEnabled",
];

/// Prints the configuration of a server that is listed as an observer and does not run yet.
/// `running` has the settings of a member, if it tells them.
pub(super) fn print_start(
    new: &NewServer,
    list: &List,
    running: Option<Report>,
    output: Output,
) -> Result<(), Failure> {
    let line = |id, address: &str| escape_controls(&format!("server.{id}={address}"));
    let servers =
        list.members.iter().filter_map(|member| Some(line(member.id, member.address.as_ref()?)));
    let servers: Vec<String> = servers.collect();
    let mut settings = vec![
        format!("tickTime={}", list.tick_time),
        format!("initLimit={}", list.init_limit),
        format!("syncLimit={}", list.sync_limit),
        "reconfigEnabled=true".to_owned(),
        "standaloneEnabled=false".to_owned(),
    ];
    let remaining = match running {
        Some(report) => {
            let (printed, named): (Vec<_>, Vec<_>) =
                report.settings.iter().filter(|it| is_set(it)).partition(|it| is_portable(it));
            settings.extend(printed.iter().map(|it| format!("{}={}", it.key, it.value)));
            let keys = Vec::from_iter(named.iter().map(|it| escape_controls(&it.key))).join(", ");
            (!keys.is_empty()).then(|| {
                format!(
                    "\nAlso copy the remaining settings of a member, which are secrets, flags, files \
                     or ports:\n{keys}\n"
                )
            })
        }
        None => Some("\nAlso copy all other settings and -D flags of a member.\n".to_owned()),
    };
    let id = new.id;
    let text = format!(
        "Server {id} is listed as an observer. Start it with {id} in <dataDir>/myid, \
         and this zoo.cfg:\n\n  dataDir=/var/lib/zookeeper\n  \
         {}\n  {}\n\nor, in a container:\n\n  ZOO_MY_ID={id} ZOO_SERVERS='{}' ZOO_CFG_EXTRA='{}' \
         oxkeeper server --from-env\n{}",
        settings.join("\n  "),
        servers.join("\n  "),
        servers.join(" "),
        settings.join(" "),
        remaining.unwrap_or_default(),
    );
    // Standard output is one JSON document.
    if output.is_json {
        output.note(&text);
    } else {
        output.result(text, &serde_json::Value::Null)?;
    }
    Ok(())
}

/// Whether an operator has chosen it for all members.
fn is_set(setting: &Setting) -> bool {
    let key = setting.key.as_str();
    !["default", "built in"].contains(&&*setting.origin)
        && !OWN_KEYS.contains(&key)
        && !key.starts_with("server.")
}

/// Whether its line can be printed, and means the same in `zoo.cfg` and in a variable on another host.
fn is_portable(Setting { key, value, .. }: &Setting) -> bool {
    let is_plain = |text: &str| {
        text.chars().all(|c| c.is_ascii_alphanumeric() || ".,:_-+/@%=".contains(c)) || text == "*"
    };
    keys::by_key(key).is_some()
        && !keys::is_of_host(key)
        && !secrets::is_secret(key)
        && !value.is_empty()
        && is_plain(key)
        && is_plain(value)
}
