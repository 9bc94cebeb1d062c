//! Service registration and discovery: `<base path>/<service>/<instance id>` holds Curator's JSON.

use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use crate::node::{checked_join, join};
use crate::{ClientSource, Error, Group, GroupWatch, Presence};

/// One instance of a service, with the fields of Curator's `ServiceInstance`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Instance {
    /// The name of the service.
    pub name: String,
    /// Unique within the service.
    pub id: String,
    /// A host name or an IP address.
    pub address: Option<String>,
    /// The plain-text port.
    pub port: Option<u16>,
    /// The TLS port.
    pub ssl_port: Option<u16>,
    /// Application data. For Curator, an object must name its Java class in `@class`.
    #[serde(default)]
    pub payload: Value,
    /// Milliseconds since 1970.
    #[serde(default, rename = "registrationTimeUTC")]
    pub registration_time_ms: i64,
    #[serde(default)]
    service_type: Value,
    #[serde(default)]
    uri_spec: Value,
    /// Older releases of Curator reject this field, so it is never written.
    #[serde(default, skip_serializing)]
    enabled: Option<bool>,
}

impl Instance {
    /// An instance with a random id.
    pub fn new(service: &str, address: &str, port: u16) -> Self {
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        Instance {
            name: service.to_owned(),
            id: Uuid::new_v4().to_string(),
            address: Some(address.to_owned()),
            port: Some(port),
            ssl_port: None,
            payload: Value::Null,
            registration_time_ms: i64::try_from(now.as_millis()).unwrap_or(i64::MAX),
            service_type: "DYNAMIC".into(),
            uri_spec: Value::Null,
            enabled: None,
        }
    }

    /// `host:port` or `[ipv6]:port`, with the TLS port if there is no other. `None` without a port
    /// or a well-formed address.
    pub fn endpoint(&self) -> Option<String> {
        let host = self.address.as_deref()?.trim_start_matches('[').trim_end_matches(']');
        let port = self.port.or(self.ssl_port)?;
        let is_valid = |c: char| c.is_alphanumeric() || ".-_:%".contains(c);
        if host.is_empty() || !host.chars().all(is_valid) {
            return None;
        }
        Some(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
    }
}

/// The result of a lookup.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Instances {
    /// The instances that are not disabled, ordered by id.
    pub available: Vec<Instance>,
    /// An [`Error::InvalidData`] for each node that does not describe an instance.
    pub invalid: Vec<Error>,
}

/// A service registry, shared with Curator's `ServiceDiscovery` on the same base path.
///
/// ```no_run
/// use oxkeeper_client::Options;
/// use oxkeeper_recipes::{ClientSource, Instance, Registry};
///
/// # async fn example() -> Result<(), oxkeeper_recipes::Error> {
/// let source = ClientSource::reconnecting(Options::new(), "localhost:2181")?;
/// let registry = Registry::new(&source, "/services");
/// let registration = registry.register(&Instance::new("web", "10.0.0.5", 8080)).await?;
/// for instance in registry.discover("web").await?.available {
///     println!("{:?}", instance.endpoint());
/// }
/// registration.remove().await
/// # }
/// ```
#[derive(Debug, Clone)]
pub struct Registry {
    source: ClientSource,
    base_path: String,
}

impl Registry {
    /// The registry below `base_path`. Nothing is sent yet.
    pub fn new(source: impl Into<ClientSource>, base_path: &str) -> Self {
        Registry { source: source.into(), base_path: base_path.to_owned() }
    }

    /// The node below which the instances of a service are registered.
    ///
    /// # Errors
    /// When the base path is invalid or `service` is not a node name.
    pub fn service_path(&self, service: &str) -> Result<String, Error> {
        checked_join(&self.base_path, service, "service name")
    }

    /// Keeps an instance registered until the result is dropped.
    ///
    /// # Errors
    /// As [`Group::join`].
    pub async fn register(&self, instance: &Instance) -> Result<Presence, Error> {
        let json = serde_json::to_vec(instance).expect("an instance has only string keys");
        Group::new(&self.source, &self.service_path(&instance.name)?).join(&instance.id, json).await
    }

    /// The current instances of a service.
    ///
    /// # Errors
    /// As [`Group::members`].
    pub async fn discover(&self, service: &str) -> Result<Instances, Error> {
        self.watch(service).await?.next().await
    }

    /// Follows the instances of a service.
    ///
    /// # Errors
    /// As [`Group::watch`].
    pub async fn watch(&self, service: &str) -> Result<ServiceWatch, Error> {
        let path = self.service_path(service)?;
        Ok(ServiceWatch { group: Group::new(&self.source, &path).watch().await?, path })
    }
}

/// Reports changes of a service; see [`Registry::watch`].
#[derive(Debug)]
pub struct ServiceWatch {
    group: GroupWatch,
    path: String,
}

impl ServiceWatch {
    /// The instances on the first call; later calls wait for a change. Cancel safe.
    ///
    /// # Errors
    /// As [`GroupWatch::next`].
    pub async fn next(&mut self) -> Result<Instances, Error> {
        let mut instances = Instances::default();
        for (id, json) in self.group.next().await? {
            match serde_json::from_slice::<Instance>(&json) {
                Ok(instance) if instance.enabled == Some(false) => {}
                Ok(instance) => instances.available.push(instance),
                Err(error) => instances.invalid.push(Error::InvalidData {
                    path: join(&self.path, &id),
                    reason: format!("not a service instance in Curator's JSON format: {error}"),
                }),
            }
        }
        Ok(instances)
    }
}
