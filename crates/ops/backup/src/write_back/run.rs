//! Makes a plan and applies it, with retries after a lost connection.

use std::collections::HashSet;

use client::{Client, ErrorCode};
use ops::Failure;
use ops::runtime::wait_for;
use ops::subtree::{NEEDS_GUARDS, UNGUARDED_RISK, Unguarded};
use serde_json::Value;

use super::apply::Applied;
use super::plan::{self, Action, Plan};
use super::report::Report;
use super::{Origin, Restrictions, Subtree, WriteOptions, apply, forbidden};
use crate::error::{Result, refuse};
use crate::observer::{Observer, Silent};

/// How often the work is resumed after a lost connection or another client's change.
const ATTEMPTS: u32 = 6;

impl<'a> Plan<'a> {
    /// Compares `subtree` with the ensemble, and changes nothing. `connect` gives the session for each
    /// attempt, which must have no chroot.
    pub fn new(
        subtree: &'a Subtree,
        options: &'a WriteOptions,
        connect: impl AsyncFn() -> Result<Client, Failure>,
        observer: &dyn Observer,
    ) -> Result<Self> {
        let make =
            async |client| Plan::make(client, subtree, options, plan::WINDOW, observer).await;
        wait_for(retry(connect, make))
    }

    /// Writes to the ensemble.
    /// `unguarded` decides about writes that become necessary later, and that this plan has not announced.
    pub fn apply(
        &self,
        unguarded: Unguarded,
        connect: impl AsyncFn() -> Result<Client, Failure>,
        observer: &dyn Observer,
    ) -> Result<Applied> {
        let mut attempt = 0;
        let applied = wait_for(retry(connect, async |client| {
            attempt += 1;
            if attempt == 1 {
                apply::apply(&client, self, attempt, observer).await
            } else {
                self.resume(&client, attempt, unguarded, observer).await
            }
        }));
        applied.map_err(|error| {
            let mut failure = Failure::from(error);
            if failure.code == Some(NEEDS_GUARDS) {
                failure = Failure::new(format!("the rest needs a confirmation: {UNGUARDED_RISK}"));
            }
            let how =
                if failure.code == Some(ErrorCode::NoAuth) { " with those rights" } else { "" };
            let message = format!("{}. Run the command again{how} to finish", failure.message);
            Failure { message, ..failure }.into()
        })
    }

    /// Compares again after an interruption, and writes what is left.
    pub(super) async fn resume(
        &self,
        client: &Client,
        attempt: u32,
        unguarded: Unguarded,
        observer: &dyn Observer,
    ) -> Result<Applied, client::Error> {
        let rest = self.rest(client, observer).await?;
        // What others have closed since the plan was shown stays closed.
        let announced: HashSet<_> = self.loosened.iter().collect();
        if let Some(path) = rest.loosened.iter().find(|path| !announced.contains(path)) {
            return Err(client::Error::new(ErrorCode::BadVersion).at(path));
        }
        let is_accepted = [self.unguarded, unguarded].contains(&Unguarded::Accepted);
        if rest.unguarded == Unguarded::Accepted && !is_accepted {
            return Err(client::Error::new(NEEDS_GUARDS).because(UNGUARDED_RISK));
        }
        let mut applied = apply::apply(client, &rest, attempt, observer).await?;
        let warnings = &mut applied.warnings;
        let is_left = |(index, _, action): &(usize, _, Action)| {
            matches!(action, Action::Keep | Action::Unreadable)
                && apply::needs_final_acl(self, *index)
        };
        warnings
            .extend(rest.nodes().filter(is_left).map(|(_, node, _)| apply::acl_left_warning(node)));
        let known = self.shortfalls();
        warnings
            .extend(rest.shortfalls().into_iter().filter(|shortfall| !known.contains(shortfall)));
        Ok(applied)
    }
}

/// Makes a plan and applies it in one attempt, for a caller of the server's API. Returns the report.
pub(crate) fn restore_once(
    subtree: &Subtree,
    origin: &Origin,
    client: &Client,
    args: &WriteOptions,
    restrictions: &Restrictions<'_>,
) -> Result<Value> {
    const PATHS_MAX: usize = 100;
    let Restrictions { hidden_ancestors, memory, reply_bytes, may_open, shown_plan } = restrictions;
    // Each node takes two replies. The caller has room for those of one.
    let (ahead, replies) = memory.reserve_up_to(plan::WINDOW, 2 * reply_bytes);
    let plan = wait_for(Plan::make(client.clone(), subtree, args, 1 + ahead, &Silent));
    let plan = plan.map_err(Failure::from)?;
    drop(replies);
    let is_restored = |action| matches!(action, Action::Create | Action::Finish { .. });
    let mut ancestors = plan.nodes().take(subtree.top);
    if ancestors
        .any(|(_, node, action)| is_restored(action) && hidden_ancestors.contains(&&*node.path))
    {
        return Err(forbidden(&format!("the parents of {}", subtree.nodes[subtree.top].path)));
    }
    let report = Report::new(&plan, origin);
    let mut fingerprint = plan.fingerprint;
    plan.openings().iter().for_each(|opening| fingerprint.add(opening));
    let mut applied = None;
    if !args.dry_run {
        fingerprint.require(*shown_plan)?;
        let advice = "To accept that, pass partial=true";
        args.check_whole(&report.shortfalls(), "nothing was changed", advice)?;
    }
    if let Some(opening) = plan.openings().first()
        && !args.dry_run
        && !may_open
    {
        refuse!("nothing was changed: {opening}. To accept that, pass confirm=true");
    }
    if !args.dry_run && !plan.is_empty() {
        let done = wait_for(apply::apply(client, &plan, 1, &Silent)).map_err(Failure::from)?;
        let advice = "Another run makes a new plan; see it with dry_run=true";
        args.check_whole(&done.warnings, "the restore is incomplete", advice)?;
        applied = Some(done);
    }
    let mut json = report.to_json(applied.as_ref(), PATHS_MAX);
    json["plan"] = fingerprint.to_string().into();
    // They are only counted.
    json["paths"]["unreadable"] = Value::Array(Vec::new());
    Ok(json)
}

impl WriteOptions {
    /// Refuses shortfalls unless `partial` is set. The message begins with `outcome`, and ends
    /// with `advice`.
    pub fn check_whole(&self, shortfalls: &[String], outcome: &str, advice: &str) -> Result<()> {
        let Some(first) = shortfalls.first().filter(|_| !self.partial) else { return Ok(()) };
        let more = (shortfalls.len() > 1).then(|| format!(" (and {} more)", shortfalls.len() - 1));
        refuse!("{outcome}: {first}{}. {advice}", more.unwrap_or_default())
    }
}

async fn retry<T>(
    connect: impl AsyncFn() -> Result<Client, Failure>,
    mut work: impl AsyncFnMut(Client) -> Result<T, client::Error>,
) -> Result<T> {
    use ErrorCode::{ConnectionLoss, NoNode, NodeExists, OperationTimeout, SessionExpired};
    let mut attempts = 0;
    loop {
        attempts += 1;
        let error = match work(connect().await?).await {
            Ok(result) => return Ok(result),
            Err(error) => error,
        };
        let advice = match error.code() {
            ConnectionLoss | SessionExpired | OperationTimeout | NoNode | NodeExists
                if attempts < ATTEMPTS =>
            {
                continue;
            }
            ConnectionLoss => "; the servers may be down, or a node above their jute.maxbuffer",
            ErrorCode::Unimplemented => "; a TTL node needs extendedTypesEnabled=true",
            ErrorCode::AuthFailed => {
                "; without the scheme digest on the servers, protected nodes need SASL or a certificate"
            }
            ErrorCode::QuotaExceeded => "; raise the quota",
            ErrorCode::InvalidAcl => "; the servers lack the provider of its ACL's scheme",
            _ => "",
        };
        let failure = Failure::from(error);
        return Err(Failure { message: failure.message + advice, ..failure }.into());
    }
}
