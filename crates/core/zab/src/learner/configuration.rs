//! Dynamic reconfiguration in a learner.

use proto::{ServerId, Zxid};

use super::Output;
use super::machine::Learner;
use crate::PeerMisbehaved;
use crate::wire::{ConfigText, ProposedTxn};
use membership::Configuration;

impl Learner {
    /// Notes the configuration in `txn` before the transaction is logged: a server that
    /// acknowledges it uses the configuration in elections from then on.
    pub(super) fn remember_proposed_config(
        &mut self,
        txn: &ProposedTxn,
    ) -> Result<(), PeerMisbehaved> {
        if !self.is_dynamic {
            return Ok(());
        }
        if let Some(configuration) = read(txn.config())? {
            self.proposed_config = Some((txn.zxid, configuration.clone()));
            self.outputs.push_back(Output::Proposed(configuration));
        }
        Ok(())
    }

    /// NEWLEADER carries the leader's last seen configuration, which its establishment commits.
    pub(super) fn remember_leaders_config(
        &mut self,
        config: Option<ConfigText>,
    ) -> Result<(), PeerMisbehaved> {
        if !self.is_dynamic {
            return Ok(());
        }
        if let Some(configuration) = read(config)? {
            self.leaders_config = Some(configuration.clone());
            self.outputs.push_back(Output::Proposed(configuration));
        }
        Ok(())
    }

    /// The leader is established, and with it the configuration that it found. One that it has
    /// proposed since may never commit. Java activates that one too, and sends it to every looking
    /// server.
    pub(super) fn activate_leaders_config(&mut self) {
        let Some(configuration) = self.leaders_config.take() else { return };
        let version = Zxid(configuration.version());
        let decided = self.epoch.start().max(self.committed);
        let is_undecided = version.epoch() == self.epoch.0 && version > decided;
        if !is_undecided {
            self.outputs.push_back(Output::Activate { configuration, designated_leader: None });
        }
    }

    /// The transaction at `zxid` is committed and puts its configuration in force.
    pub(super) fn activate(&mut self, zxid: Zxid, designated_leader: ServerId) {
        let proposed = self.proposed_config.take_if(|(proposed, _)| *proposed == zxid);
        self.outputs.push_back(match proposed {
            Some((_, configuration)) => {
                Output::Activate { configuration, designated_leader: Some(designated_leader) }
            }
            None => Output::Ignored { zxid },
        });
    }
}

fn read(text: Option<ConfigText>) -> Result<Option<Configuration>, PeerMisbehaved> {
    let read = text.as_ref().map(Configuration::read).transpose();
    read.map_err(|reason| PeerMisbehaved::UnreadableConfig(reason.to_string()))
}
