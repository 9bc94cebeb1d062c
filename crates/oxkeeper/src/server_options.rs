//! `--port`, `--data-dir` and `--admin-port`, for a server without a configuration.

const NAMES: [&str; 3] = ["--port", "--data-dir", "--admin-port"];
const DATA_DIR: &str = "./oxkeeper-data";
const PORT: u16 = 2181;

/// Checks the options, and writes each as one word; the admin port becomes its property.
pub(crate) fn normalize(args: &[String]) -> Result<Vec<String>, String> {
    let (mut normal, mut rest) = (Vec::new(), args.iter());
    let mut given = None;
    while let Some(arg) = rest.next() {
        let (name, value) =
            arg.split_once('=').map_or((&**arg, None), |(name, value)| (name, Some(value)));
        if !NAMES.contains(&name) {
            normal.push(arg.clone());
            continue;
        }
        let value =
            value.or_else(|| rest.next().map(String::as_str)).filter(|value| !value.is_empty());
        let value = value.ok_or_else(|| format!("{name} needs a value"))?;
        if name != "--data-dir" && value.parse::<u16>().is_err() {
            return Err(format!("{name} is {value:?}, but must be a number up to 65535"));
        }
        given = Some(name);
        normal.push(match name {
            "--admin-port" => format!("-Dzookeeper.admin.serverPort={value}"),
            _ => format!("{name}={value}"),
        });
    }
    let Some(name) = given else { return Ok(normal) };
    if normal.iter().any(|arg| arg == "--from-env")
        || !crate::serve::split_args(&normal).1.is_empty()
    {
        Err(format!(
            "{name} is for a server without a configuration; there, set clientPort, dataDir or \
             admin.serverPort"
        ))
    } else {
        Ok(normal)
    }
}

pub(crate) fn is_option(arg: &str) -> bool {
    arg.split_once('=').is_some_and(|(name, _)| NAMES.contains(&name))
}

/// The client port and the data directory, from what [`normalize`] has returned.
pub(crate) fn port_and_data_dir(args: &[String]) -> (u16, &str) {
    let value = |prefix| args.iter().rev().find_map(|arg| arg.strip_prefix(prefix));
    let port = value("--port=").and_then(|port| port.parse().ok());
    (port.unwrap_or(PORT), value("--data-dir=").unwrap_or(DATA_DIR))
}
