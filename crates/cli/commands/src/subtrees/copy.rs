//! `oxkeeper cp` and `mv`

use client::{Client, ErrorCode};
use command_line::exports::Server;
use command_line::prompt::confirm;
use command_line::{Failure, Outcome, Output, Progress, Target, TargetArgs, exit_code, znode_path};
use ops::access::coverage::Coverage;
use ops::counted;
use ops::subtree::copy::{Action, Checks, Source, Writer};
use ops::subtree::path::{OWN_NODES, is_within};
use ops::subtree::{is_masked, sequence};
use recipes::Parents;
use serde_json::json;

use crate::nodes::{catch_up, explain};
use crate::process::report_interruption;

/// Half the default of `jute.maxbuffer`. A move of this size is one transaction.
const REQUEST_MAX_BYTES: usize = 512 << 10;
/// The least that an operation takes of a transaction. A chroot adds to each.
const OPERATION_BYTES: usize = 48;
const READS_IN_FLIGHT: usize = 2048;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
The copy keeps kinds, ACLs and sequence counters. Ephemerals are left out.

Examples:
  oxkeeper cp /app /archive/app")]
pub struct Copy {
    #[command(flatten)]
    job: Job,
    /// Copy to the ensemble of this context
    #[arg(long, value_name = "NAME")]
    to_context: Option<String>,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
A node is deleted only after the whole subtree is copied, and only if it has not changed.

Examples:
  oxkeeper create -p /drafts/plan v1
  oxkeeper mv /drafts /done")]
pub struct Move {
    #[command(flatten)]
    job: Job,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, clap::Args)]
struct Job {
    /// The top of the subtree
    #[arg(value_parser = znode_path)]
    path: String,
    /// Its new path, which must not exist; missing parents are created
    #[arg(value_parser = znode_path)]
    to: String,
    /// Check and count, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Do not ask if the nodes leave a role's protection, or if the server is Apache ZooKeeper
    #[arg(long, short)]
    yes: bool,
    /// Accepted as in Unix; descendants are always included
    #[arg(short = 'r', short_alias = 'R', hide = true)]
    recursive: bool,
}

impl Copy {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let elsewhere = self.to_context.as_ref().map(|name| self.target.resolve_other(name));
        self.job.run(Action::Copy, &self.target.resolve()?, elsewhere.transpose()?, output).await
    }
}

impl Move {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        self.job.run(Action::Move, &self.target.resolve()?, None, output).await
    }
}

impl Job {
    async fn run(
        &self,
        action: Action,
        origin: &Target,
        elsewhere: Option<Target>,
        output: Output,
    ) -> Outcome {
        self.check_paths(origin, elsewhere.as_ref())?;
        let connection = origin.open(output).await?;
        let work = async |client: &Client| {
            let from = Server { client, port: &connection.port, output };
            let Some(elsewhere) = elsewhere else { return self.transfer(action, from, from).await };
            let second = elsewhere.open(output).await?;
            let work = async |client: &Client| {
                self.transfer(action, from, Server { client, port: &second.port, output }).await
            };
            second.run_once(work).await
        };
        connection.run_once(work).await.map(|()| 0)
    }

    fn check_paths(&self, origin: &Target, elsewhere: Option<&Target>) -> Result<(), Failure> {
        let Job { path, to, .. } = self;
        for full in [origin.full_path(path)?, elsewhere.unwrap_or(origin).full_path(to)?] {
            if is_within(&full, OWN_NODES) {
                let text =
                    format!("{full} belongs to the servers; choose a path outside /zookeeper");
                return Err(Failure::invalid(text));
            }
        }
        if elsewhere.is_none() && to != path && is_within(to, path) {
            return Err(Failure::invalid(format!(
                "{to} lies inside {path}; choose a path outside it"
            )));
        }
        Ok(())
    }

    async fn transfer(
        &self,
        action: Action,
        from: Server<'_>,
        to: Server<'_>,
    ) -> Result<(), Failure> {
        let output = from.output;
        catch_up(to.client, &self.to).await?;
        if to.client.exists(&self.to).await?.is_some() {
            let text = format!("{} exists; give the full new path, which must not exist", self.to);
            return Err(Failure { code: Some(ErrorCode::NodeExists), ..Failure::new(text) });
        }
        catch_up(from.client, &self.path).await?;
        let mut progress = Progress::on_terminal("nodes read");
        let except = from.port.own_nodes();
        let source =
            Source::read(from.client, &self.path, &self.to, except, move || progress.add(1)).await;
        let mut source = source.map_err(|error| explain(error, &self.path, ""))?;
        self.check(action, &source)?;
        let mut risks = self.risks(&mut source, from, to).await?;
        let moving = Checks::offered(from.client, action).await?;
        if moving == Some(Checks::Counters) {
            risks.push(format!(
                "the leader of {} cannot refuse a move because an ACL has changed, so no other \
                 client may change an ACL in {} meanwhile",
                from.port.servers, self.path
            ));
        }
        let max_bytes =
            REQUEST_MAX_BYTES * OPERATION_BYTES / (OPERATION_BYTES + to.port.chroot().len());
        let writer = Writer::new(to.client, &source.nodes, moving, max_bytes, READS_IN_FLIGHT);
        writer.check_permission().await.map_err(|error| self.failure(&error, &writer))?;
        if self.yes || self.dry_run {
            risks.iter().for_each(|risk| output.note(risk));
        } else if !risks.is_empty() {
            confirm(&risks.join("; ")).await?;
        }
        if !self.dry_run {
            self.write(writer, &source, to).await?;
        }
        let verb = match (action, self.dry_run) {
            (Action::Copy, false) => "Copied",
            (Action::Move, false) => "Moved",
            (Action::Copy, true) => "Would copy",
            (Action::Move, true) => "Would move",
        };
        let (nodes, ephemerals) = (source.nodes.len(), source.ephemerals);
        let mut text = format!("{verb} {} to {}", counted(nodes, "node"), self.to);
        if ephemerals > 0 {
            text += &format!(", without {}", counted(ephemerals, "ephemeral"));
        }
        output.result(
            text,
            &json!({ "nodes": nodes, "ephemerals": ephemerals, "dry_run": self.dry_run }),
        )
    }

    /// Refuses what cannot arrive as it is.
    fn check(&self, action: Action, source: &Source) -> Result<(), Failure> {
        let refuse = |text: String| Err(Failure::new(format!("nothing was changed: {text}")));
        if let Some(path) = &source.first_ephemeral
            && (action == Action::Move || source.nodes.is_empty())
        {
            return refuse(format!(
                "{path} is ephemeral and belongs to its session. A copy of its parent leaves it out"
            ));
        }
        if let Some(node) = source.nodes.iter().find(|node| is_masked(&node.acl)) {
            return refuse(format!(
                "reading the digests in the ACL of {} needs ADMIN; pass such a login with --auth",
                node.source
            ));
        }
        if let Some(node) =
            source.nodes.iter().find(|it| it.steps > sequence::DEFAULT_LIMIT as usize)
        {
            return refuse(format!(
                "keeping the sequence counter of {} takes {} steps, and the limit is {}. `oxkeeper \
                 export` and `oxkeeper import --max-sequence-steps` can do that",
                node.source,
                node.steps,
                sequence::DEFAULT_LIMIT
            ));
        }
        if action == Action::Move && self.path == "/" {
            return refuse("/ cannot be moved".to_owned());
        }
        Ok(())
    }

    /// What the user has to agree to. It also reads the kinds of the nodes.
    async fn risks(
        &self,
        source: &mut Source,
        from: Server<'_>,
        to: Server<'_>,
    ) -> Result<Vec<String>, Failure> {
        let mut risks = Vec::new();
        let chroot = from.port.chroot();
        let knows_kinds = if chroot.is_empty() {
            source.read_kinds(from.client, "").await?
        } else {
            // A session with a chroot cannot reach the node that tells.
            let work = async |client: &Client| Ok(source.read_kinds(client, chroot).await?);
            from.port.without_chroot().open(from.output)?.run_once(work).await?
        };
        if !knows_kinds {
            risks.push(format!(
                "{} does not tell which nodes are containers or have a TTL, so these would become \
                 PERSISTENT",
                from.port.servers
            ));
        }
        // Two grants may admit different users, so even a covered target can open the nodes.
        if from.coverage::<Failure>(&self.path).await? != Some(Coverage::None) {
            let is_covered = to.coverage::<Failure>(&self.to).await? == Some(Coverage::Whole);
            let (path, to) = (&self.path, &self.to);
            risks.push(if is_covered {
                format!("roles protect nodes of {path}, and other roles may have access to {to}")
            } else {
                format!(
                    "roles protect nodes of {path}, but no grant covers {to}, which OPENS them to \
                     every client that their ACLs admit"
                )
            });
        }
        Ok(risks)
    }

    async fn write(
        &self,
        mut writer: Writer<'_>,
        source: &Source,
        to: Server<'_>,
    ) -> Result<(), Failure> {
        let mut progress = Progress::on_terminal("nodes created or deleted");
        writer.on_commit = Box::new(move |count| progress.add(count));
        report_interruption(to.output, &writer.state(true))?;
        let parents = Parents::create(to.client, &self.to, &source.nodes[0].acl).await?;
        let written = writer.write().await;
        written.and(parents.finish().await).map_err(|error| self.failure(&error, &writer))
    }

    fn failure(&self, error: &client::Error, writer: &Writer<'_>) -> Failure {
        let is_unknown = matches!(
            error.code(),
            ErrorCode::ConnectionLoss | ErrorCode::SessionExpired | ErrorCode::SessionMoved
        );
        let mut failure = Failure::from(error.clone());
        if error.code() == ErrorCode::BadVersion {
            let path = error.path().unwrap_or(&self.path);
            failure.message = format!("another client has changed {path} meanwhile");
            failure.message.extend(error.detail().map(|detail| format!(": {detail}")));
            failure.exit_code = Some(exit_code::VERSION_CONFLICT);
        }
        failure.message += &format!(". {}", writer.state(is_unknown));
        failure
    }
}
