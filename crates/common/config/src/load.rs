//! Puts a [`Config`] together from its sources.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use bounded::Limit;
use net::IpPreference;

use crate::membership::{self, ListReader};
use crate::protection::{self, Written};
use crate::secrets::hide_in_text;
use crate::settings::{self, Settings};
use crate::static_file::StaticFile;
use crate::{
    Config, Ensemble, Entry, Error, Extensions, JmxAttributes, ListenAddress, Member, Membership,
    MultiAddress, Note, Origin, Prometheus, Properties, Property, Quorum, QuorumSasl, QuorumTls,
    QuorumTuning, Role, ServerId, Source, SystemProperties, list_choice, preflight,
    properties_file, sections, security, text, tls_dir, values,
};

impl Config {
    /// Reads `path`, the dynamic file it may name, and `myid` and the stored list in `dataDir`.
    /// `properties` are those of the process; the file's own go above them.
    pub fn from_file(path: impl AsRef<Path>, properties: &SystemProperties) -> Result<Self, Error> {
        let path = path.as_ref();
        let bytes =
            bounded::read(path, Limit::Config).map_err(|source| Error::of_file(path, source))?;
        Self::from_bytes(path, &bytes, properties)
    }

    /// Reads `bytes` as the content of the configuration file at `path`.
    ///
    /// # Errors
    /// As [`Config::from_file`].
    pub fn from_bytes(
        path: &Path,
        bytes: &[u8],
        properties: &SystemProperties,
    ) -> Result<Self, Error> {
        let (loaded, written) = Self::unchecked(path, bytes, properties)?;
        protection::check(&written, loaded)
    }

    /// As [`Config::from_file`], but returns the mistakes in security settings that Java starts
    /// with, instead of failing for them.
    pub fn with_mistakes(
        path: &Path,
        properties: &SystemProperties,
    ) -> Result<(Self, Vec<Error>), Error> {
        let bytes =
            bounded::read(path, Limit::Config).map_err(|source| Error::of_file(path, source))?;
        let (loaded, written) = Self::unchecked(path, &bytes, properties)?;
        Ok((loaded?, protection::mistakes(&written)))
    }

    /// The outer error is one of syntax, after which no line can be checked.
    fn unchecked(
        path: &Path,
        bytes: &[u8],
        properties: &SystemProperties,
    ) -> Result<(Result<Self, Error>, Written), Error> {
        let mut notes = Vec::new();
        let file = parse(path, bytes, &mut notes)?;
        let file_text = text::decode_keeping_endings(bytes);
        let loaded = Self::from_lines(path, &file, properties.clone(), notes);
        let written =
            Written::new(Some((path, &file_text, &file)), properties, loaded.as_ref().ok());
        let entry = |entry: &Entry| {
            let origin = Origin::File { path: path.to_owned(), line: entry.line };
            let value = values::trim(&entry.value).to_owned();
            (values::trim(&entry.key).to_owned(), Property { value, origin })
        };
        let file_entries = file.iter().map(entry).collect();
        let process_properties = properties.clone();
        let complete = |config| Self { file_text, file_entries, process_properties, ..config };
        Ok((loaded.map(complete), written))
    }

    fn from_lines(
        path: &Path,
        file: &Properties,
        mut properties: SystemProperties,
        mut notes: Vec<Note>,
    ) -> Result<Self, Error> {
        note_relative(path, &mut notes);
        notes.extend(file.overwritten().iter().map(|entry| Note::Overwritten {
            key: entry.key.clone(),
            origin: Origin::File { path: path.to_owned(), line: entry.line },
        }));
        let mut read = StaticFile::read(path, file, &mut properties, &mut notes)?;
        let ensemble = ensemble(path, file, &mut read, &properties, &mut notes)?;
        // These defaults depend on the client ports, which the server list may have set.
        tls_dir::apply(&mut read, &mut properties, &mut notes)?;
        let mut config = Self::assemble(Source::File(path.to_owned()), read, properties, notes)?;
        config.ensemble = Ensemble { tls: config.ensemble.tls, ..ensemble };
        let is_voter = |id: &ServerId| config.ensemble.membership.voters().any(|it| it.id == *id);
        let unknown = config.preferred_leaders.iter().filter(|id| !is_voter(id));
        let note = |id| {
            Note::Ensemble(format!(
                "oxkeeper.preferredLeaders names server {id}, which is no voter"
            ))
        };
        let notes = Vec::from_iter(unknown.map(note));
        config.notes.extend(notes.into_iter().filter(|_| config.ensemble.is_distributed()));
        Ok(config)
    }

    /// Java's short form: `port datadir [ticktime] [maxcnxns]`. Unlike a file, it has
    /// no cap on connections unless one is given.
    pub fn from_args(words: &[&str], properties: &SystemProperties) -> Result<Self, Error> {
        let usage = |reason: String| Error::Usage { reason };
        let (port, data_dir, rest) = match words {
            [port, data_dir, rest @ ..] if rest.len() <= 2 => (*port, *data_dir, rest),
            _ => {
                let words = words.join(", ");
                return Err(usage(format!(
                    "Invalid number of arguments:[{}]",
                    hide_in_text(&words)
                )));
            }
        };
        let number = |text: &str, what: &str| {
            values::strict_i32(text)
                .ok_or_else(|| usage(format!("{what} \"{text}\" is not a number")))
        };
        let port = u16::try_from(number(port, "port")?)
            .map_err(|_| usage(format!("port out of range:{port}. It must be from 0 to 65535")))?;
        let tick_time_ms = rest.first().map_or(Ok(3000), |text| number(text, "ticktime"))?;
        if tick_time_ms < 1 {
            return Err(usage(format!("ticktime {tick_time_ms} must be at least 1 ms")));
        }
        let read = StaticFile {
            client_port: Some(port),
            data_dir: Some(PathBuf::from(data_dir)),
            max_client_cnxns: rest.get(1).map_or(Ok(0), |text| number(text, "maxcnxns"))?,
            ..StaticFile::with_tick(tick_time_ms)
        };
        Self::without_file(Source::Arguments, read, properties.clone())
    }

    /// A first run without any configuration: port 2181 on the loopback address and
    /// the sample file's values.
    pub fn default_embedded(
        data_dir: impl Into<PathBuf>,
        properties: &SystemProperties,
    ) -> Result<Self, Error> {
        Self::embedded(2181, data_dir, properties)
    }

    /// The same with another client port.
    ///
    /// # Errors
    /// As [`Config::default_embedded`].
    pub fn embedded(
        port: u16,
        data_dir: impl Into<PathBuf>,
        properties: &SystemProperties,
    ) -> Result<Self, Error> {
        const LOOPBACK: &str = "127.0.0.1";
        let read = StaticFile {
            client_port: Some(port),
            client_port_address: Some(LOOPBACK.to_owned()),
            data_dir: Some(data_dir.into()),
            ..StaticFile::with_tick(2000)
        };
        let mut properties = properties.clone();
        if properties.value("zookeeper.admin.serverAddress").is_none() {
            properties.set("zookeeper.admin.serverAddress", LOOPBACK, Origin::BuiltIn);
        }
        Self::without_file(Source::Embedded, read, properties)
    }

    fn without_file(
        source: Source,
        mut read: StaticFile,
        mut properties: SystemProperties,
    ) -> Result<Self, Error> {
        let mut notes = Vec::new();
        tls_dir::apply(&mut read, &mut properties, &mut notes)?;
        let loaded = Self::assemble(source, read, properties.clone(), notes);
        protection::check(&Written::new(None, &properties, loaded.as_ref().ok()), loaded)
    }

    fn assemble(
        source: Source,
        read: StaticFile,
        mut properties: SystemProperties,
        mut notes: Vec<Note>,
    ) -> Result<Self, Error> {
        let metrics = sections::metrics(&source, &read)?;
        if read.has_client_tls() {
            sections::default_to_netty(&mut properties);
            sections::register_tls_provider(&source, &mut properties)?;
        }
        security::check(&read, &properties)?;
        notes.extend(settings::check(&properties));
        let data_dir = read.data_dir.clone().unwrap_or_default();
        let data_log_dir = read.data_log_dir.clone().unwrap_or_else(|| data_dir.clone());
        if matches!(source, Source::File(_)) {
            note_relative(&data_dir, &mut notes);
            read.data_log_dir.iter().for_each(|dir| note_relative(dir, &mut notes));
        }
        let settings = Settings(&properties);
        notes.extend(sections::check_console_threshold(settings));
        let auth = sections::auth(settings)?;
        sections::check_classes(settings, read.has_client_tls())?;
        Ok(Self {
            file_text: String::new(),
            file_entries: BTreeMap::new(),
            process_properties: SystemProperties::default(),
            data_dir,
            data_log_dir,
            tick_time_ms: read.tick_time_ms,
            min_session_timeout_ms: read.min_session_timeout_ms,
            max_session_timeout_ms: read.max_session_timeout_ms,
            listeners: sections::listeners(&read, settings, &mut notes),
            storage: sections::storage(settings, &mut notes),
            purge: sections::purge(&read, settings)?,
            tree: sections::tree(settings, &mut notes),
            limits: sections::limits(settings, &mut notes)?,
            request_throttle: sections::request_throttle(settings),
            connection_throttle: sections::connection_throttle(settings, &mut notes)?,
            auth,
            four_letter_words: sections::four_letter_words(settings),
            admin: sections::admin(settings, &source)?,
            audit: sections::audit(settings)?,
            prometheus: Prometheus::read(&metrics),
            metrics,
            jmx: JmxAttributes::read(settings),
            extensions: Extensions::read(settings),
            ip_preference: IpPreference::from_properties(|name| settings.text(name)),
            path_stats: sections::path_stats(settings, &mut notes)?,
            linearizable_reads: crate::linearizable_reads::read(settings)?,
            preferred_leaders: sections::preferred_leaders(settings)?,
            ensemble: between_servers(&read, settings)?,
            source,
            properties,
            notes,
        })
    }
}

/// Reads and checks everything about the other servers. The client addresses in this server's line
/// go into `read`.
fn ensemble(
    path: &Path,
    file: &Properties,
    read: &mut StaticFile,
    properties: &SystemProperties,
    notes: &mut Vec<Note>,
) -> Result<Ensemble, Error> {
    // A standalone server would go on in the epoch of its last transaction.
    read.standalone_enabled &= !list_choice::is_recovered(read);
    let mut ensemble = between_servers(read, Settings(properties))?;
    let list_path = read.dynamic_config_file.as_deref().unwrap_or(path);
    let several_addresses =
        ensemble.multi_address.enabled || Settings(properties).bool(MULTI_ADDRESS);
    let reader = |path| ListReader {
        path,
        several_addresses,
        oracle: read.oracle_path.clone(),
        standalone_enabled: read.standalone_enabled,
    };
    let configured = if read.dynamic_config_file.is_some() {
        reader(list_path).of_dynamic_file(&read_properties(list_path, notes)?, notes)?
    } else {
        reader(list_path).of_static_file(file, notes)?
    };
    ensemble.my_id = my_id(path, &read.data_dir.clone().unwrap_or_default())?;
    let pending =
        if read.dynamic_config_file.is_some() { pending(path, several_addresses)? } else { None };
    let own = ensemble.my_id.and_then(|id| configured.members.get(&id)).cloned();
    ensemble.configured_version = configured.version;
    let chosen = list_choice::choose(configured.clone(), pending, read, notes)?;
    // A removed server needs its own line, which does no harm without a vote.
    let mut listed = configured;
    listed.members.retain(|id, member| {
        Some(*id) != ensemble.my_id
            || member.role != Role::Observer
            || chosen.committed.members.contains_key(id)
    });
    ensemble.has_outdated_files = !chosen.has_servers_of(&listed);
    ensemble.membership = chosen.committed.clone();
    ensemble.pending = chosen.pending.clone();
    let is_kept = read.reconfig_enabled || chosen.is_recovered();
    ensemble.stored_list = is_kept.then_some(chosen);
    if let Some(own) = &own {
        check_client_addresses(path, own, read)?;
    }
    let has_static_tls_port = read.secure_client_port.is_some();
    set_client_addresses(&mut ensemble, own.as_ref(), read);
    if ensemble.membership.version > 0 && !has_static_tls_port {
        drop_unusable_tls_port(read, Settings(properties), notes);
    }
    ensemble.unlisted_self = own.filter(|own| !ensemble.membership.members.contains_key(&own.id));
    set_role(&mut ensemble, read.peer_type, notes);
    check_distributed(path, read, &ensemble, Settings(properties))?;
    Ok(ensemble)
}

const MULTI_ADDRESS: &str = "zookeeper.multiAddress.enabled";

/// The settings between servers, with an empty list.
fn between_servers(read: &StaticFile, settings: Settings<'_>) -> Result<Ensemble, Error> {
    const CHECK: &str = "zookeeper.multiAddress.reachabilityCheckEnabled";
    const TIMEOUT: &str = "zookeeper.multiAddress.reachabilityCheckTimeoutMs";
    const SYNC: &str = "zookeeper.observer.syncEnabled";
    let timeout_ms = match read.multi_address_check_timeout_ms {
        Some(timeout_ms) => timeout_ms,
        None => settings.strict_int(TIMEOUT, 1000)?,
    };
    Ok(Ensemble {
        my_id: None,
        membership: Membership {
            members: Default::default(),
            quorum: Quorum::Majority { oracle: None },
            version: 0,
        },
        pending: None,
        stored_list: None,
        configured_version: 0,
        has_outdated_files: false,
        unlisted_self: None,
        role: Role::Participant,
        standalone_enabled: read.standalone_enabled,
        reconfig_enabled: read.reconfig_enabled,
        init_limit_ticks: read.init_limit_ticks,
        sync_limit_ticks: read.sync_limit_ticks,
        connect_to_learner_master_limit_ticks: read.connect_to_learner_master_limit_ticks,
        observer_master_port: read.observer_master_port,
        listen_on_all_addresses: read.quorum_listen_on_all_addresses,
        sync_enabled: match settings.text(SYNC) {
            Some(text) => values::lenient_bool(text),
            None => read.sync_enabled,
        },
        dynamic_config_file: read.dynamic_config_file.clone(),
        local_sessions: read.local_sessions,
        local_sessions_upgrading: read.local_sessions_upgrading,
        multi_address: MultiAddress {
            enabled: read.multi_address.unwrap_or_else(|| settings.bool(MULTI_ADDRESS)),
            reachability_check: read
                .multi_address_check
                .unwrap_or_else(|| settings.bool_or_true(CHECK)),
            reachability_check_timeout_ms: timeout_ms,
        },
        tls: QuorumTls {
            enabled: read.ssl_quorum.unwrap_or(false),
            port_unification: read.port_unification.unwrap_or(false),
            reload_cert_files: read.ssl_quorum_reload.unwrap_or(false),
        },
        sasl: QuorumSasl {
            enabled: read.quorum_sasl,
            server_required: read.quorum_sasl_server_required,
            learner_required: read.quorum_sasl_learner_required,
            learner_login_context: read.quorum_sasl_learner_context.clone(),
            server_login_context: read.quorum_sasl_server_context.clone(),
            service_principal: read.quorum_sasl_principal.clone(),
            // Java's pool never has fewer.
            cnxn_threads: read.quorum_cnxn_threads.max(20),
        },
        leader_serves: !settings.is("zookeeper.leaderServes", "no"),
        read_only_mode: settings.trimmed_bool("readonlymode.enabled"),
        tuning: QuorumTuning::read(settings),
    })
}

/// The first line of `<dataDir>/myid`, if the file is there.
fn my_id(path: &Path, data_dir: &Path) -> Result<Option<ServerId>, Error> {
    let file = data_dir.join("myid");
    let is_refused = matches!(file.try_exists(), Err(error) if error.kind() == std::io::ErrorKind::PermissionDenied);
    if !file.is_file() && !is_refused {
        return Ok(None);
    }
    let bytes =
        bounded::read(&file, Limit::Value).map_err(|source| Error::of_file(&file, source))?;
    let line = text::first_line(&bytes);
    let line = if line.is_empty() { "null" } else { &line };
    match values::strict_i64(line) {
        Some(id) => Ok(Some(ServerId(id))),
        None => Err(whole(
            path,
            format!(
                "serverid {} is not a number. The first line of {} must hold only this server's id",
                bounded::shorten(line),
                file.display()
            ),
        )),
    }
}

/// A client address may be in the server list, in the main file, or in both if they agree.
fn check_client_addresses(path: &Path, own: &Member, read: &StaticFile) -> Result<(), Error> {
    let check = |what: &str, set: Option<ListenAddress>, listed: Option<&ListenAddress>| match set
        .zip(listed)
    {
        Some((set, listed)) if !preflight::agree(&set, listed) => Err(whole(
            path,
            format!(
                "{what} for this server (id = {}) in static config file is {set} is different \
                     from {what} found in dynamic file: {listed}",
                own.id
            ),
        )),
        _ => Ok(()),
    };
    check("client address", read.client_address(), own.client.as_ref())?;
    check("secure client address", read.secure_client_address(), own.secure_client.as_ref())
}

/// The line in force decides, then the `configured` line, then the keys of the main file.
fn set_client_addresses(
    ensemble: &mut Ensemble,
    configured: Option<&Member>,
    read: &mut StaticFile,
) {
    let listed = ensemble.my_id.and_then(|id| ensemble.membership.members.get_mut(&id));
    if let Some(line) = listed.as_deref().filter(|it| it.has_client_address()).or(configured) {
        if let Some(client) = line.client.clone() {
            read.client_port = Some(client.port);
            read.client_port_address = client.host;
        }
        if let Some(secure) = line.secure_client.clone() {
            read.secure_client_port = Some(secure.port);
            read.secure_client_port_address = secure.host;
        }
    }
    if let Some(member) = listed.filter(|member| member.client.is_none()) {
        member.client = read.client_address();
        member.client_from_static_file = true;
    }
}

/// A client can commit a TLS address for a server that is not set up for it, which must still start.
fn drop_unusable_tls_port(read: &mut StaticFile, settings: Settings<'_>, notes: &mut Vec<Note>) {
    if let Some(address) = read.secure_client_address()
        && read.client_port.is_some()
        && let Some(missing) = sections::missing_for_tls(settings)
    {
        notes.push(Note::Ensemble(format!(
            "Cannot open the TLS port {address} of this server's line, and starting without it. \
             Set {missing} and restart, or remove that address with reconfig"
        )));
        read.secure_client_port = None;
        read.secure_client_port_address = None;
    }
}

fn set_role(ensemble: &mut Ensemble, expected: Role, notes: &mut Vec<Note>) {
    let observes = ensemble
        .my_id
        .is_some_and(|id| ensemble.membership.observers().any(|member| member.id == id));
    ensemble.role = if observes { Role::Observer } else { Role::Participant };
    if ensemble.role != expected {
        let word = |role: Role| role.to_string().to_uppercase();
        notes.push(Note::Ensemble(format!(
            "Peer type from servers list ({}) doesn't match peerType ({}). Defaulting to servers \
             list.",
            word(ensemble.role),
            word(expected)
        )));
    }
}

/// What an ensemble member needs and a standalone server does not.
fn check_distributed(
    path: &Path,
    read: &StaticFile,
    ensemble: &Ensemble,
    settings: Settings<'_>,
) -> Result<(), Error> {
    if !ensemble.is_distributed() {
        return Ok(());
    }
    if ensemble.init_limit_ticks == 0 {
        return Err(whole(
            path,
            "initLimit is not set. An ensemble needs it, such as initLimit=10",
        ));
    }
    if ensemble.sync_limit_ticks == 0 {
        return Err(whole(path, "syncLimit is not set. An ensemble needs it, such as syncLimit=5"));
    }
    let Some(id) = ensemble.my_id else {
        return Err(whole(
            path,
            format!(
                "myid file is missing. Write this server's id into the file myid in dataDir, \
                 which is {:?}",
                read.data_dir.clone().unwrap_or_default()
            ),
        ));
    };
    settings.strict_int("zookeeper.cnxTimeout", 5000)?;
    const EXTENDED: &str = "zookeeper.extendedTypesEnabled";
    if settings.bool(EXTENDED) && !(0..=254).contains(&id.0) {
        return Err(settings.unusable(
            EXTENDED,
            format!("TTL nodes need a server id from 0 to 254, but myid is {id}"),
        ));
    }
    Ok(())
}

/// `<cfg>.dynamic.next`, left by a reconfiguration that was under way.
fn pending(path: &Path, several_addresses: bool) -> Result<Option<Membership>, Error> {
    let mut name = path.as_os_str().to_owned();
    name.push(".dynamic.next");
    let next = PathBuf::from(name);
    if !next.exists() {
        return Ok(None);
    }
    let reader =
        ListReader { path: &next, several_addresses, oracle: None, standalone_enabled: true };
    reader.of_pending_file(&read_properties(&next, &mut Vec::new())?).map(Some)
}

fn read_properties(path: &Path, notes: &mut Vec<Note>) -> Result<Properties, Error> {
    let bytes =
        bounded::read(path, Limit::Config).map_err(|source| Error::of_file(path, source))?;
    parse(path, &bytes, notes)
}

fn parse(path: &Path, bytes: &[u8], notes: &mut Vec<Note>) -> Result<Properties, Error> {
    properties_file::parse(path, bytes, notes)
        .map_err(|source| Error::Syntax { path: path.display().to_string(), source })
}

fn whole(path: &Path, reason: impl Into<String>) -> Error {
    Error::Whole { path: path.display().to_string(), reason: reason.into() }
}

/// Java warns about a path that neither is absolute nor begins with `./`.
fn note_relative(path: &Path, notes: &mut Vec<Note>) {
    if !path.is_absolute() && !path.starts_with(".") {
        notes.push(Note::RelativePath { path: path.display().to_string() });
    }
}

/// The version a dynamic file's name gives it, `None` if it has none.
pub fn config_version_of_name(path: &Path) -> Option<i64> {
    membership::version_of_name(path)
}
