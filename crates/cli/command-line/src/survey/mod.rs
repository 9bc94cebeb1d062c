//! How a command learns the state of every member: from one server, or from their client ports.

mod client_ports;

use admin_types::members::{List, Member, Role};
use ops::Failure;

pub use self::client_ports::server_list_of;
use crate::addressing::Target;
use crate::output::Output;

impl Target {
    /// The members of the ensemble that this target names.
    ///
    /// A server sees members that this machine may not reach, so it is asked first. The members are
    /// asked directly if that fails, as with Java, or if `is_enough` rejects its list.
    pub async fn survey(
        &self,
        is_enough: fn(&List) -> bool,
        output: Output,
    ) -> Result<List, Failure> {
        if self.prefers_admin() {
            let admin = self.clone().by_admin_port().await?.admin().await?;
            return Ok(admin.get_json("/members", &[]).await?);
        }
        let target = self.clone().preferring_servers();
        let (checked, told) = tokio::join!(self.clone().by_servers(), target.told_list());
        checked?;
        if let Some(list) = told.as_ref().filter(|list| is_enough(list)) {
            return Ok(list.clone());
        }
        // The server that has answered may be the one that is cut off.
        let port = target.client_port(output).await?;
        let seen = client_ports::list(&port, told.as_ref(), output).await;
        match (told, seen) {
            (Some(told), Ok(seen)) if rank(&seen) > rank(&told) => Ok(seen),
            (Some(told), _) => Ok(told),
            (None, seen) => seen,
        }
    }

    async fn told_list(&self) -> Option<List> {
        // Another program may have the default admin port, so only the server may name that.
        let target = if self.is_default() { self.at(self.name()) } else { self.clone() };
        target.admin_if_at_hand().await.ok()?.get_json("/members", &[]).await.ok()
    }
}

fn rank(list: &List) -> (bool, usize) {
    (has_quorum(list), list.members.iter().filter(|member| member.is_healthy()).count())
}

/// Whether it leads, follows or runs standalone.
pub fn is_serving(member: &Member) -> bool {
    matches!(member.role, Role::Leader | Role::Follower | Role::Standalone)
}

/// Whether the ensemble takes writes. A leader that has just lost its followers still calls itself
/// one, so most voters must not be known to be absent.
pub fn has_quorum(list: &List) -> bool {
    let voters = list.members.iter().filter(|member| member.voter);
    let all = voters.clone().count();
    let present = voters.filter(|it| it.role.has_leader() || it.role == Role::Unknown).count();
    if list.standalone {
        list.members.iter().any(is_serving)
    } else {
        (list.leader.is_some() || list.members.iter().any(is_serving))
            && (2 * present > all || list.has_special_quorum)
    }
}
