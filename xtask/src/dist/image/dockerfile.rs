//! The last stage of the `Dockerfile` as the configuration of an OCI image.

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};

/// The only instruction of that stage that may add files.
const COPY: &str = "--from=build /image /";

/// Fails on whatever it does not understand, so that the archive cannot differ from Docker's image.
pub(super) fn configuration(dockerfile: &str) -> Result<Value> {
    let (_, stage) =
        dockerfile.rsplit_once("\nFROM scratch\n").context("it has no stage FROM scratch")?;
    let mut config = json!({});
    let stage = stage.replace("\\\n", " ");
    for line in stage.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (instruction, rest) = line.split_once(' ').unwrap_or((line, ""));
        apply(&mut config, instruction, rest.trim()).with_context(|| format!("in `{line}`"))?;
    }
    Ok(config)
}

fn apply(config: &mut Value, instruction: &str, rest: &str) -> Result<()> {
    let is_json = rest.ends_with(']');
    ensure!(is_json || !rest.contains(['$', '"', '\'', '\\']), "quotes and variables are not read");
    let words = rest.split_whitespace();
    match instruction {
        "COPY" => ensure!(rest == COPY, "files are added by deploy/image/assemble.sh"),
        "ENV" => {
            ensure!(config["Env"].is_null(), "there must be only one");
            config["Env"] = words.collect();
        }
        "LABEL" => {
            for word in words {
                let (key, value) = word.split_once('=').context("a label needs a value")?;
                config["Labels"][key] = value.into();
            }
        }
        "EXPOSE" => {
            words.for_each(|port| config["ExposedPorts"][format!("{port}/tcp")] = json!({}))
        }
        "VOLUME" if !is_json => words.for_each(|path| config["Volumes"][path] = json!({})),
        "USER" => config["User"] = rest.into(),
        "WORKDIR" => config["WorkingDir"] = rest.into(),
        "ENTRYPOINT" => config["Entrypoint"] = serde_json::from_str(rest)?,
        "CMD" => config["Cmd"] = serde_json::from_str(rest)?,
        "HEALTHCHECK" => config["Healthcheck"] = health_check(rest)?,
        _ => bail!("this instruction is not read"),
    }
    Ok(())
}

/// Docker's extension of the format, with times in nanoseconds.
fn health_check(text: &str) -> Result<Value> {
    let (options, command) = text.split_once("CMD ").context("it has no CMD")?;
    let mut test: Vec<String> = serde_json::from_str(command)?;
    test.insert(0, "CMD".to_owned());
    let mut check = json!({ "Test": test });
    for option in options.split_whitespace() {
        let (field, seconds) = match option.strip_suffix('s').and_then(|it| it.split_once('=')) {
            Some(("--interval", seconds)) => ("Interval", seconds),
            Some(("--timeout", seconds)) => ("Timeout", seconds),
            Some(("--start-period", seconds)) => ("StartPeriod", seconds),
            _ => bail!("the option {option} is not read"),
        };
        check[field] = (seconds.parse::<u64>()? * 1_000_000_000).into();
    }
    Ok(check)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_stage_is_read_or_refused() {
        let read = |stage: &str| configuration(&format!("FROM a\nUSER 0\nFROM scratch\n{stage}"));
        let stage = "# note\nENV A=1 \\\n  B=2\nHEALTHCHECK --timeout=2s CMD [\"/a\"]\n";
        let check = json!({ "Test": ["CMD", "/a"], "Timeout": 2_000_000_000 });
        assert_eq!(read(stage).unwrap(), json!({ "Env": ["A=1", "B=2"], "Healthcheck": check }));
        for stage in ["RUN true", "COPY a /a", "ENV A=$B", "CMD oxkeeper", "ENV A=1\nENV B=1"] {
            assert!(read(stage).is_err(), "{stage}");
        }
    }
}
