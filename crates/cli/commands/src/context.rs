//! `oxkeeper context`

use std::path::{self, PathBuf};

use clap::Subcommand;
use command_line::{Contexts, Failure, FailureKind, Output, Settings, TargetArgs, escape_controls};
use serde_json::json;

const EXAMPLES: &str = "\
Examples:
  oxkeeper context add test --servers zk1:2181,zk2:2181 --auth digest:super:secret
  oxkeeper context use test      for every later command that names no server
  oxkeeper context list
  oxkeeper context remove test

Contexts are kept in $XDG_CONFIG_HOME/oxkeeper/contexts.json (~/.config), which only you can read.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Store the given address, login and TLS options under a name
    #[command(after_help = EXAMPLES)]
    Add {
        /// Letters, digits, and . _ - @
        #[arg(value_parser = name)]
        name: String,
        /// Replace a context of this name
        #[arg(long)]
        replace: bool,
    },
    /// Make a context the current one
    #[command(after_help = EXAMPLES)]
    Use {
        /// The context
        #[arg(required_unless_present = "none")]
        name: Option<String>,
        /// Have no current context
        #[arg(long, conflicts_with = "name")]
        none: bool,
    },
    /// Print the contexts, without passwords
    #[command(after_help = EXAMPLES, alias = "ls")]
    List,
    /// Delete a context
    #[command(after_help = EXAMPLES, alias = "rm")]
    Remove {
        /// The context
        name: String,
    },
}

impl Args {
    pub(crate) fn run(self, output: Output) -> Result<(), Failure> {
        let TargetArgs { settings, context, session_timeout, .. } = &self.target;
        let is_misplaced =
            !matches!(self.action, Action::Add { .. }) && *settings != Settings::default();
        if is_misplaced || context.is_some() || session_timeout.is_some() {
            return Err(Failure::invalid(
                "only `context add NAME` takes an address, a login and TLS options, and no others",
            ));
        }
        match &self.action {
            Action::Add { name, replace } => self.add(name, *replace, output),
            Action::Use { name, .. } => select(name.as_deref(), output),
            Action::List => list(output),
            Action::Remove { name } => remove(name, output),
        }
    }

    fn add(&self, name: &str, replaces: bool, output: Output) -> Result<(), Failure> {
        let settings = with_absolute_paths(self.target.settings.clone())?;
        settings.check()?;
        let file = Contexts::update(|all| match all.contexts.insert(name.to_owned(), settings) {
            Some(_) if !replaces => {
                let text = format!("the context {name} exists; pass --replace to replace it");
                Err(Failure::new(text).with_kind(FailureKind::Conflict))
            }
            _ => Ok(()),
        })?;
        let text =
            format!("Stored {name}. Pass --context {name}, or run: oxkeeper context use {name}");
        output.result(text, &json!({ "name": name, "file": file.to_string_lossy() }))
    }
}

fn select(name: Option<&str>, output: Output) -> Result<(), Failure> {
    Contexts::update(|all| {
        name.map(|name| all.get(name)).transpose()?;
        all.current = name.map(str::to_owned);
        Ok(())
    })?;
    let is_set = |variable: &&str| std::env::var_os(variable).is_some();
    for variable in
        ["OXKEEPER_SERVERS", "OXKEEPER_ADMIN", "OXKEEPER_CONTEXT"].into_iter().filter(is_set)
    {
        output.note(&format!("{variable} is set, and overrides the current context"));
    }
    output
        .result(format!("Current context: {}", name.unwrap_or("none")), &json!({ "current": name }))
}

fn list(output: Output) -> Result<(), Failure> {
    let all = Contexts::load()?;
    if all.contexts.is_empty() && !output.is_json {
        output.note("there are no contexts; see `oxkeeper context add --help`");
    }
    for (name, settings) in &all.contexts {
        let is_current = all.current.as_ref() == Some(name);
        let servers = settings.connect_string();
        let admin = settings.admin.as_deref();
        let user = settings.user();
        let fields = [("servers", servers), ("admin", admin), ("user", user)];
        let fields =
            fields.into_iter().filter_map(|(key, value)| Some(format!(" {key}={}", value?)));
        let text =
            format!("{} {name}{}", if is_current { '*' } else { ' ' }, fields.collect::<String>());
        let json = json!({ "name": name, "current": is_current, "servers": servers, "admin": admin, "user": user });
        output.result(escape_controls(&text), &json)?;
    }
    Ok(())
}

fn remove(name: &str, output: Output) -> Result<(), Failure> {
    let mut was_current = false;
    Contexts::update(|all| {
        if all.contexts.remove(name).is_none() {
            all.get(name)?;
        }
        was_current = all.current.take_if(|current| current == name).is_some();
        Ok(())
    })?;
    if was_current {
        output.note("it was the current context; commands that name no server now use localhost");
    }
    output.result(format!("Removed {name}"), &json!({ "removed": name }))
}

/// The context is used in other directories too.
fn with_absolute_paths(mut settings: Settings) -> Result<Settings, Failure> {
    let absolute = |file: PathBuf| {
        let found = std::fs::metadata(&file).and_then(|_| path::absolute(&file));
        found.map_err(|error| Failure::file("read", &file, &error))
    };
    let Settings { password_file, tls_dir, cacert, cert, key, client_configuration, .. } =
        &mut settings;
    for file in [password_file, tls_dir, cacert, cert, key] {
        *file = file.take().map(absolute).transpose()?;
    }
    let file = client_configuration.take().map(|file| absolute(file.into())).transpose()?;
    *client_configuration = file.map(|file| file.display().to_string());
    for property in &mut settings.properties {
        let Some((name, file)) = property.split_once('=') else { continue };
        if [".location", ".passwordPath", ".config", ".conf"].iter().any(|end| name.ends_with(end))
        {
            *property = format!("{name}={}", absolute(file.into())?.display());
        }
    }
    Ok(settings)
}

fn name(text: &str) -> Result<String, String> {
    let is_valid = text.starts_with(char::is_alphanumeric)
        && text.chars().all(|c| c.is_alphanumeric() || "._-@".contains(c));
    is_valid.then(|| text.to_owned()).ok_or_else(|| "use letters, digits, and . _ - @".to_owned())
}
