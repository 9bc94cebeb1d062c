//! Builds the quorum SASL configuration from `quorum.auth.*`.

use std::sync::Arc;

use config::Config;
use quorum_net::{MemberHosts, QuorumSasl};

use crate::clients::auth::jaas::Jaas;
use crate::clients::auth::jaas::SaslError;

/// `None` if quorum SASL is disabled.
pub(super) fn quorum_sasl(
    config: &Config,
    hosts: &Arc<MemberHosts>,
) -> Result<Option<Arc<QuorumSasl>>, SaslError> {
    let wanted = &config.ensemble.sasl;
    if !wanted.enabled {
        return Ok(None);
    }
    let jaas = Jaas::read(config)?
        .ok_or_else(|| SaslError::NoFile("quorum.auth.enableSasl=true".to_owned()))?;
    let is_canonical = config.auth.sasl.canonical_host_names;
    let section = &wanted.learner_login_context;
    let identity = || jaas.identity(section, &wanted.service_principal, is_canonical);
    Ok(Some(Arc::new(QuorumSasl {
        authenticator: jaas.authenticator(&wanted.server_login_context)?,
        hosts: hosts.clone(),
        is_required: wanted.server_required,
        identity: wanted.learner_required.then(identity).transpose()?,
    })))
}
