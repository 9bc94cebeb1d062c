//! What a member keeps while its tree differs from its leader's.

use proto::Zxid;
use zab::ServerState::{Following, Leading};
use zab::disk::{DiskCommand, Durable};
use zab::integrity::Integrity;
use zab::member::{Digests, Input, Output};
use zab::wire::{FromLeader, PROTOCOL_VERSION};
use zab::{Epoch, learner};

use super::ensemble_id::Script;

#[test]
fn a_snapshot_sets_the_files_aside_after_a_digest_mismatch() {
    let packet = |packet| Input::Learner(learner::Input::Packet(packet));
    let epoch = Epoch(2);
    for differs in [false, true] {
        let mut script = Script::new(1, Integrity::Intact, None);
        script.feed(0, Input::Digests(Digests { differs, ..Digests::default() }));
        script.notify(3, Leading, 3, 2, None);
        script.notify(2, Following, 3, 2, None);
        let inputs = [
            Input::Learner(learner::Input::Connected),
            packet(FromLeader::LeaderInfo {
                epoch,
                protocol_version: PROTOCOL_VERSION,
                extension: None,
            }),
            Input::Durable(Durable::AcceptedEpoch(epoch)),
            packet(FromLeader::Snap { zxid: Zxid::new(1, 9) }),
            Input::Learner(learner::Input::SnapshotReceived { digest: 0 }),
            packet(FromLeader::NewLeader { epoch, config: None }),
        ];
        let mut outputs = inputs.into_iter().flat_map(|input| script.feed(0, input));
        let is_set_aside = outputs.find_map(|output| match output {
            Output::Disk(DiskCommand::InstallSnapshot { origin, .. }) => {
                Some(origin.is_other_history)
            }
            _ => None,
        });
        assert_eq!(is_set_aside, Some(differs));
    }
}
