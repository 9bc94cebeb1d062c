//! Configuration from the environment variables of the official, Bitnami's and Confluent's
//! container images (`oxkeeper server --from-env`).
//!
//! The variables become a `zoo.cfg` in the data directory, so that a reconfiguration, which
//! rewrites that file, is kept on the same volume as the data.

mod administrator;
mod edits;
mod files;
mod image;
mod removed;
mod restrictions;
mod security;
mod servers;
mod settings;
pub(crate) mod variables;
mod volumes;

use std::path::{Path, PathBuf};

use self::edits::Edits;
use self::image::Image;
use self::settings::Entries;
pub use self::variables::Variables;
use self::volumes::Volumes;
use crate::protection::foreign;
use crate::secrets::hide_in_text;
use crate::{Error, SystemProperties, jvm_options};

/// Begins the first line of a generated `zoo.cfg`.
pub const GENERATED: &str = "# Written by oxkeeper server --from-env";
/// The variables from which Confluent's launcher takes options.
const CONFLUENT_OPTIONS: [&str; 5] =
    ["KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_JMX_OPTS", "KAFKA_OPTS", "EXTRA_ARGS"];

/// What a server starts with.
#[derive(Debug)]
pub struct Prepared {
    /// The configuration file: the mounted one, or else the generated one.
    pub file: PathBuf,
    /// JVM-style options in addition to those of the process.
    pub options: Vec<String>,
    /// Lines for the log.
    pub warnings: Vec<String>,
}

/// What the variables say, before any file is written.
struct Setup<'a> {
    variables: &'a Variables,
    host_name: &'a str,
    image: Image,
    volumes: Volumes,
    entries: Entries,
    list: servers::List,
    given_id: Option<i64>,
    jaas: Option<String>,
    flags: Vec<restrictions::Restriction>,
    options: Vec<String>,
    warnings: Vec<String>,
    /// The `zoo.cfg` in the folder of configurations, where scripts and operators look.
    public_file: PathBuf,
    /// A file that the operator has provided.
    mounted: Option<PathBuf>,
}

/// Writes `zoo.cfg` and `myid` unless they were provided. The images' default directories are
/// below `root`, which is `/` outside of tests.
///
/// # Errors
/// When a variable is invalid or cannot be honoured, or a file cannot be written.
pub fn prepare(variables: &Variables, host_name: &str, root: &Path) -> Result<Prepared, Error> {
    let mut setup = Setup::read(variables, host_name, root)?;
    let edits = setup.public_edits()?;
    let data_dir = setup.check_directories(root)?;
    let Setup { entries, options, warnings, mounted, .. } = &mut setup;
    if let Some(file) = &mounted {
        security::refuse_if_overridden(variables, file)?;
        options.extend(restrictions::options_for(file, entries)?);
    }
    options.extend(administrator::options(variables, entries)?);
    for name in variables.unread() {
        if !foreign::is_variable(&name) {
            security::refuse_if_protective(variables, entries, &name)?;
            restrictions::refuse_if_restrictive(variables, &name)?;
        }
        warnings.push(format!("The variable {name} is unknown and has no effect"));
    }
    setup.check_winners()?;
    let id = setup.keep_or_write_id(&data_dir)?;
    let Setup { entries, options, warnings, mounted, image, .. } = &mut setup;
    let flags = properties(variables, options);
    let (defaults, warning) =
        administrator::defaults(variables, entries, *image, mounted.as_deref(), &flags);
    options.extend(defaults);
    warnings.extend(warning);
    let file = match mounted.clone() {
        Some(file) => {
            let warning = format!("{} wins over the settings in the environment", file.display());
            warnings.extend(variables.has_settings().then_some(warning));
            file
        }
        None => setup.generate(&data_dir, id, &edits)?,
    };
    Ok(Prepared { file, options: setup.options, warnings: setup.warnings })
}

/// Writes only the `zoo.cfg` in the folder of configurations, for a command that reads or edits it
/// before it starts the server.
///
/// # Errors
/// As [`prepare`].
pub fn write_public_file(variables: &Variables, host_name: &str, root: &Path) -> Result<(), Error> {
    let mut setup = Setup::read(variables, host_name, root)?;
    if setup.mounted.is_some() || setup.public_file.exists() {
        return Ok(());
    }
    setup.add_servers(setup.id());
    setup.entries.take_secrets();
    files::write_config(&setup.public_file, &setup.entries, &Edits::default())
}

impl<'a> Setup<'a> {
    fn read(variables: &'a Variables, host_name: &'a str, root: &Path) -> Result<Self, Error> {
        let volumes = Volumes::read(root);
        let image = Image::detect(variables, &volumes, root);
        let mut options = Vec::new();
        let from_file = variables.peek("JVMFLAGS_FILE").map(|_| "JVMFLAGS");
        for name in from_file.into_iter().chain(CONFLUENT_OPTIONS) {
            options.extend(jvm_options::split(&variables.get(name)?.unwrap_or_default()));
        }
        let mut entries = Entries::read(variables, image, root)?;
        let mut warnings = volumes.prefer_fixed_directories(variables, &mut entries, root);
        let (list, given_id) = (servers::read(variables)?, servers::given_id(variables)?);
        let jaas = security::read(variables, &mut entries, &mut warnings)?;
        administrator::restrict(variables, &mut entries)?;
        restrictions::check_variables(&entries)?;
        let given = properties(variables, &options);
        let flags = restrictions::of_flags(&given, &mut options)?;
        restrictions::drop_more_open_defaults(&flags, &mut entries, image);
        options.extend(entries.take_log_level());
        options.extend(entries.take_bare_properties(&given));
        let conf_dir =
            variables.get("ZOO_CONF_DIR")?.map_or_else(|| root.join("conf"), PathBuf::from);
        let public_file = conf_dir.join("zoo.cfg");
        let candidates = [public_file.clone(), root.join("opt/bitnami/zookeeper/conf/zoo.cfg")];
        let mounted = candidates.into_iter().find(|path| files::is_provided(path));
        Ok(Setup {
            variables,
            host_name,
            image,
            volumes,
            entries,
            list,
            given_id,
            jaas,
            flags,
            options,
            warnings,
            public_file,
            mounted,
        })
    }

    /// Reads and applies them.
    fn public_edits(&mut self) -> Result<Edits, Error> {
        let edits =
            if self.mounted.is_some() { Edits::default() } else { Edits::read(&self.public_file)? };
        self.warnings.extend(edits.warning(&self.public_file, &self.entries));
        edits.apply(&mut self.entries);
        Ok(edits)
    }

    /// Returns `dataDir`.
    fn check_directories(&mut self, root: &Path) -> Result<PathBuf, Error> {
        let value = |key| match &self.mounted {
            Some(file) => files::value_in(file, key),
            None => self.entries.get(key).map(str::to_owned),
        };
        let data_dir = value("dataDir").or(self.entries.get("dataDir").map(str::to_owned));
        let data_dir = PathBuf::from(data_dir.unwrap_or_default());
        let log_dir = value("dataLogDir").map_or(data_dir.clone(), PathBuf::from);
        self.warnings
            .extend(self.volumes.check([("dataDir", &data_dir), ("dataLogDir", &log_dir)], root)?);
        Ok(data_dir)
    }

    fn check_winners(&self) -> Result<(), Error> {
        let properties = properties(self.variables, &self.options);
        restrictions::check_winners(
            &self.flags,
            &self.entries,
            self.mounted.as_deref(),
            &properties,
        )
    }

    fn id(&self) -> i64 {
        self.given_id.unwrap_or_else(|| servers::id_of_host(&self.lines(), self.host_name))
    }

    /// The lines among which the server finds its list.
    fn lines(&self) -> servers::List {
        let mounted = self.mounted.as_ref().and_then(|file| edits::settings_of(file).ok()?);
        let mut lines = self.list.clone();
        lines.extend(self.entries.list.iter().cloned().chain(mounted.unwrap_or_default()));
        lines
    }

    fn keep_or_write_id(&mut self, data_dir: &Path) -> Result<i64, Error> {
        let (id, path) = (self.id(), data_dir.join("myid"));
        // A standalone server needs none, and one that it has looks like a mistake.
        let is_alone = |file: &PathBuf| {
            let settings = edits::settings_of(file).ok().flatten().unwrap_or_default();
            !settings.keys().any(|key| key.starts_with("server.") || key == "dynamicConfigFile")
        };
        if id == 1 && self.mounted.as_ref().is_some_and(is_alone) {
            return Ok(id);
        }
        let stored = files::keep_or_write_id(data_dir, id)?;
        if self.given_id.is_some() && stored != id {
            self.warnings
                .push(format!("{} holds the id {stored}, which wins over {id}", path.display()));
        }
        Ok(stored)
    }

    fn add_servers(&mut self, id: i64) {
        let list = std::mem::take(&mut self.list);
        servers::add_to(&mut self.entries, list, self.image, self.variables, id, self.host_name);
        self.warnings.extend(servers::prefer_listed_port(&mut self.entries, self.variables, id));
    }

    /// Writes the server's file, which is the public one with edits of its own.
    fn generate(
        &mut self,
        data_dir: &Path,
        id: i64,
        public_edits: &Edits,
    ) -> Result<PathBuf, Error> {
        self.add_servers(id);
        self.warnings.extend(security::plaintext_warning(self.variables, &self.entries));
        self.options.extend(self.entries.take_secrets());
        public_edits.apply(&mut self.entries);
        self.options
            .extend(self.jaas.as_ref().map(|text| files::write_jaas(data_dir, text)).transpose()?);
        let file = data_dir.join("conf/zoo.cfg");
        let own_edits = Edits::read(&file)?;
        self.warnings.extend(own_edits.warning(&file, &self.entries));
        let mut public = Entries { list: self.entries.list.clone(), ..Entries::default() };
        own_edits.apply(&mut self.entries);
        self.check_winners()?;
        restrictions::check_present(&self.entries)?;
        if self.entries.is_true("reconfigEnabled")
            && self.entries.get("dynamicConfigFile").is_none()
        {
            files::keep_dynamic_list(&file, &mut self.entries, id, &mut self.warnings)?;
            public.list.retain(|(key, _)| !edits::is_about_members(key));
            public.list.extend(
                self.entries.list.iter().filter(|(key, _)| edits::is_about_members(key)).cloned(),
            );
        }
        files::write_config(&file, &self.entries, &own_edits)?;
        // Health checks run `zkServer.sh status`, which looks there. It may be read-only.
        let folders = self.public_file.parent().zip(file.parent());
        if folders
            .is_some_and(|(public, own)| !same_file::is_same_file(public, own).unwrap_or(true))
        {
            let _ = files::write_config(&self.public_file, &public, public_edits);
        }
        Ok(file)
    }
}

/// The properties of a server that starts with these options.
fn properties(variables: &Variables, options: &[String]) -> SystemProperties {
    SystemProperties::of_server(|name| variables.peek(name).map(str::to_owned), options)
}

/// A value for an error. A missing line break may have joined it to a password.
fn shown(value: &str) -> String {
    format!("{:?}", hide_in_text(value))
}

fn invalid(name: &str, reason: impl std::fmt::Display) -> Error {
    Error::Variable { name: name.escape_debug().to_string(), reason: reason.to_string() }
}
