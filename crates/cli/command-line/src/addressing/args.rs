//! The options of every command that reaches a server, and their order of precedence.

use std::env;
use std::io::{IsTerminal, stdin};
use std::time::Duration;

use clap::{Args, Command, FromArgMatches};
use client::Server;
use ops::{Failure, admin_port, closest_name};

use super::contexts::Contexts;
use super::settings::{Settings, user_without_password, variable};
use super::{Layer, Source, Target};
use crate::output::Output;
use crate::positive_duration;
use crate::prompt;

/// It shows no name, which may be a password that lacks its user.
const QUESTION: &str = "Password:";
const CONTEXT_VARIABLE: &str = "OXKEEPER_CONTEXT";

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
    /// Set for Apache's scripts: one that names no server means localhost, as it always has.
    #[arg(skip)]
    pub ignores_implied_context: bool,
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
        let is_named = self.settings.has_address();
        if !is_named && self.context.is_none() {
            self.refuse_empty_variables()?;
        }
        self.resolve_with(self.variables(&[])?, is_named)
    }

    /// The target of a command whose arguments name its ensemble, by an address or a `zoo.cfg`. The
    /// current context and the addresses in the variables may be of another one, and are not used.
    pub fn resolve_beside_arguments(&self) -> Result<Target, Failure> {
        self.resolve_beside_servers(&[])
    }

    /// As [`Self::resolve_beside_arguments`], where the arguments name these `servers`.
    pub fn resolve_beside_servers(&self, servers: &[Server]) -> Result<Target, Failure> {
        let variables = Settings { servers: Vec::new(), admin: None, ..self.variables(servers)? };
        self.resolve_with(variables, true)
    }

    /// The second ensemble of a command. The other options and the variables belong to the first.
    pub fn resolve_other(&self, context: &str) -> Result<Target, Failure> {
        let context = Some(context.to_owned());
        let other = TargetArgs { context, settings: Settings::default(), ..self.clone() };
        other.resolve_with(Settings::default(), true)
    }

    /// An empty value comes from a script's unset variable, and must not mean some other ensemble.
    fn refuse_empty_variables(&self) -> Result<(), Failure> {
        for name in ["OXKEEPER_SERVERS", "OXKEEPER_ADMIN", CONTEXT_VARIABLE] {
            if name != CONTEXT_VARIABLE || !self.ignores_implied_context {
                refuse_empty_variable(name)?;
            }
        }
        Ok(())
    }

    fn context_variable(&self) -> Result<Option<String>, Failure> {
        if self.ignores_implied_context { Ok(None) } else { variable(CONTEXT_VARIABLE) }
    }

    /// The variables. Their login belongs to the ensemble that they name, so it is left out if the
    /// options, `--context` or `arguments` lead elsewhere.
    fn variables(&self, arguments: &[Server]) -> Result<Settings, Failure> {
        let mut variables = Settings::from_variables()?;
        if variables.auth.is_empty() && variables.password_file.is_none() {
            return Ok(variables);
        }
        // A script that ignores the context must not take its login elsewhere either.
        let home = match variable(CONTEXT_VARIABLE)? {
            Some(name) if !variables.has_address() => {
                let found = Contexts::load().and_then(|contexts| contexts.get(&name));
                if self.ignores_implied_context { found.ok() } else { Some(found?) }
            }
            _ => Some(variables.clone()),
        };
        let named = match &self.context {
            Some(name) if !self.settings.has_address() => Contexts::load()?.get(name)?,
            None if self.ignores_implied_context
                && !self.settings.has_address()
                && !variables.has_address() =>
            {
                Settings {
                    servers: vec![super::DEFAULT_SERVERS.to_owned()],
                    ..self.settings.clone()
                }
            }
            _ => self.settings.clone(),
        };
        let is_home = |home: Settings| {
            !home.has_address() || Addresses::of(&home).cover(&Addresses::of(&named), arguments)
        };
        if home.is_some_and(is_home) {
            return Ok(variables);
        }
        if named.auth.is_empty() && self.settings.auth.is_empty() {
            Output { name: "login", is_json: self.json, is_quiet: false }.note(
                "OXKEEPER_AUTH is not sent, because the other variables do not name these servers; \
                 pass --auth to log in here",
            );
        }
        variables.auth.clear();
        variables.password_file = None;
        Ok(variables)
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
        match (&self.context, self.context_variable()?) {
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
            (None, None) if has_variable || self.ignores_implied_context => {}
            (None, None) => {
                layers.extend(Contexts::load()?.current()?.map(context));
            }
        }
        let target =
            Target::new(&layers, self.session_timeout)?.with_passwords(prompt::password)?;
        if target.logins.iter().any(|login| user_without_password(login)) {
            refuse_empty_variable("OXKEEPER_PASSWORD_FILE")?;
        }
        Ok(target)
    }
}

fn refuse_empty_variable(name: &str) -> Result<(), Failure> {
    if env::var(name).is_ok_and(|value| value.trim().is_empty()) {
        return Err(Failure::invalid(format!(
            "{name} is set but empty; give it a value, or unset it"
        )));
    }
    Ok(())
}

/// The ports that some settings name. What cannot be parsed is left out: it reaches no server.
struct Addresses {
    servers: Vec<Server>,
    admin: Vec<Server>,
}

impl Addresses {
    fn of(settings: &Settings) -> Self {
        let admin_port = |text| {
            let url = admin_port::parse_url(text).ok()?;
            let host = url.host_str()?;
            Server::parse_all(&format!("{host}:{}", url.port_or_known_default()?)).ok()?.pop()
        };
        let servers = Server::parse_all(settings.connect_string().unwrap_or_default());
        let urls = settings.admin_list().unwrap_or_default().split(',');
        Addresses {
            servers: servers.unwrap_or_default(),
            admin: urls.filter_map(admin_port).collect(),
        }
    }

    /// Whether `other` and `more_servers` name only these ports. If these have no port of one kind,
    /// that of one of their hosts counts too for `other`.
    fn cover(&self, other: &Addresses, more_servers: &[Server]) -> bool {
        let is_among = |port: &Server, same_kind: &[Server], other_kind: &[Server]| {
            let is_on_host = |known: &Server| known.host.eq_ignore_ascii_case(&port.host);
            if same_kind.is_empty() {
                return other_kind.iter().any(is_on_host);
            }
            same_kind.iter().any(|known| is_on_host(known) && known.port == port.port)
        };
        more_servers.iter().all(|port| is_among(port, &self.servers, &[]))
            && other.servers.iter().all(|port| is_among(port, &self.servers, &self.admin))
            && other.admin.iter().all(|port| is_among(port, &self.admin, &self.servers))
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
