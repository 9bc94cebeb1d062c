//! The options of every command that reaches a server, and their order of precedence.

use std::io::{IsTerminal, stdin};
use std::time::Duration;

use clap::{Args, Command, FromArgMatches};
use ops::{Failure, closest_name};

use super::contexts::Contexts;
use super::settings::{Settings, user_without_password, variable};
use super::{Layer, Source, Target};
use crate::prompt;
use crate::values::positive_duration;

/// It shows no name, which may be a password that lacks its user.
const QUESTION: &str = "Password:";

#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Connection")]
pub struct TargetArgs {
    #[command(flatten)]
    pub settings: Settings,
    /// Use the address and login that `oxkeeper context add` has stored [env: OXKEEPER_CONTEXT]
    #[arg(long, global = true, value_name = "NAME")]
    pub context: Option<String>,
    /// How long to wait for a connection, and how long the session survives without one
    /// [default: 10s]
    #[arg(long, global = true, value_name = "DURATION", value_parser = positive_duration)]
    pub session_timeout: Option<Duration>,
    /// Print one JSON value per line
    #[arg(long, global = true)]
    pub json: bool,
}

impl TargetArgs {
    /// How many of `args` the option at their start takes up; `None` if it is none of these.
    pub fn option_len(args: &[impl AsRef<str>]) -> Option<usize> {
        let option = args.first()?.as_ref().strip_prefix("--")?;
        let name = option.split_once('=').map_or(option, |(name, _)| name);
        let has_value = option.contains('=');
        let command = Self::augment_args(Command::new(""));
        let known = command.get_arguments().find(|arg| arg.get_long() == Some(name))?;
        let needs_value = known.get_action().takes_values() && !known.is_require_equals_set();
        Some(args.len().min(1 + usize::from(needs_value && !has_value)))
    }

    /// The option that `name`, without dashes, is or resembles.
    pub fn similar_option(name: &str) -> Option<String> {
        let command = Self::augment_args(Command::new(""));
        let names = command.get_arguments().filter_map(|arg| arg.get_long());
        closest_name(name, names).map(str::to_owned)
    }

    /// Parses these options alone, for a command with another syntax.
    pub fn parse(name: &'static str, args: Vec<String>) -> Result<Self, clap::Error> {
        let command = Self::augment_args(Command::new(name).no_binary_name(true));
        Self::from_arg_matches(&command.try_get_matches_from(args)?)
    }

    /// Whether a variable names TLS files.
    pub fn has_tls_variable() -> bool {
        Settings::from_variables().is_ok_and(|settings| {
            settings.tls_dir.is_some() || settings.cacert.is_some() || settings.cert.is_some()
        })
    }

    /// The target that the user means. Options come first, then `--context`, the variables, and the
    /// current context.
    pub fn resolve(&self) -> Result<Target, Failure> {
        self.resolve_with(Settings::from_variables()?, self.settings.has_address())
    }

    /// The target of a command whose arguments name its ensemble, by an address or a `zoo.cfg`. The
    /// current context and the addresses in the variables may be of another one, and are not used.
    pub fn resolve_beside_arguments(&self) -> Result<Target, Failure> {
        let variables =
            Settings { servers: Vec::new(), admin: None, ..Settings::from_variables()? };
        self.resolve_with(variables, true)
    }

    fn resolve_with(&self, variables: Settings, is_named: bool) -> Result<Target, Failure> {
        if self.settings.servers.len() > 1 {
            return Err(Failure::invalid("--servers is given twice; separate servers by commas"));
        }
        // An empty address comes from a script's unset variable, and must not mean the default.
        let Settings { servers, admin, .. } = &self.settings;
        if servers.iter().chain(admin).any(|address| address.trim().is_empty()) {
            return Err(Failure::invalid("'' names no server; give host:port[,host:port...]"));
        }
        let has_variable = variables.has_address();
        let mut layers = vec![
            Layer { source: Source::Option, settings: self.settings.clone() },
            Layer { source: Source::Variable, settings: variables },
        ];
        let context = |settings| Layer { source: Source::Context, settings };
        match (&self.context, variable("OXKEEPER_CONTEXT")?) {
            (Some(name), _) => layers.insert(1, context(Contexts::load()?.get(name)?)),
            // The login of one ensemble is not sent to another.
            (None, _) if is_named => {}
            (None, Some(_)) if has_variable => {
                return Err(Failure::invalid(
                    "OXKEEPER_CONTEXT and OXKEEPER_SERVERS or OXKEEPER_ADMIN are both set; unset \
                     one, or pass --context",
                ));
            }
            (None, Some(name)) => layers.push(context(Contexts::load()?.get(&name)?)),
            (None, None) if has_variable => {}
            (None, None) => {
                layers.extend(Contexts::load()?.current()?.map(context));
            }
        }
        Target::new(&layers, self.session_timeout)?.with_passwords(prompt::password)
    }
}

impl Target {
    /// Also asks for a missing password if standard input is a pipe. Only for commands that manage
    /// users: elsewhere a script may use `digest:NAME` as a whole identity.
    pub fn asking_beside_input(self) -> Result<Self, Failure> {
        if stdin().is_terminal() {
            return Ok(self);
        }
        self.with_passwords(prompt::password_beside_input)
    }

    /// Without an answer, the name alone is the identity, as in Java.
    fn with_passwords(
        mut self,
        ask: fn(&str) -> Result<Option<String>, Failure>,
    ) -> Result<Self, Failure> {
        for login in self.logins.iter_mut().filter(|login| user_without_password(login)) {
            if let Some(password) = ask(QUESTION)?.filter(|text| !text.is_empty()) {
                *login += &format!(":{password}");
            }
        }
        Ok(self)
    }
}
