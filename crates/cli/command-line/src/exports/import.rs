//! Checks an export, asks where an import would open or delete nodes, and imports it.

use std::collections::HashSet;
use std::path::Path;

use client::ErrorCode;
use ops::access::coverage::Coverage;
use ops::subtree::path::{OWN_NODES, is_within};
use ops::subtree::{
    Deletion, Difference, Import, Imported, Record, Removable, Seen, UNGUARDED_RISK, Unguarded,
    Walk,
};
use ops::{Failure, counted};

use super::{Records, Server};
use crate::Progress;
use crate::prompt::confirm;

pub struct ImportJob<'a> {
    pub server: Server<'a>,
    pub root: &'a str,
    /// `None` for standard input.
    pub file: Option<&'a Path>,
    pub overwrites: bool,
    /// Whether the nodes that the file lacks are deleted. An ephemeral and its ancestors stay.
    pub prunes: bool,
    /// Whether the user has answered every question with yes.
    pub is_agreed: bool,
    /// The most that a sequence counter is advanced by.
    pub steps_max: u32,
}

impl ImportJob<'_> {
    /// Counts what an import would do, and tells `preview` of each node that would change.
    pub async fn dry_run<E>(
        &self,
        mut preview: impl FnMut(&str, Difference) + Send,
    ) -> Result<Imported, E>
    where
        E: From<Failure> + From<client::Error>,
    {
        let extras = self.extras::<E>().await?;
        let mut records = self.open()?;
        let leaving = self.leaving_grants::<E>(&mut records).await?;
        let (mut counts, outcome) =
            self.feed::<E>(self.import().dry_run(&mut preview), records).await;
        outcome?;
        extras.iter().rev().for_each(|node| preview(&node.path, Difference::Extra));
        counts.deleted = extras.len() as u64;
        counts.warnings = counts.opening().into_iter().chain(leaving).collect();
        Ok(counts)
    }

    /// The outer error says that nothing was written. `note` is told a plan that is agreed already.
    pub async fn run<E>(&self, note: impl Fn(&str)) -> Result<(Imported, Result<(), E>), E>
    where
        E: From<Failure> + From<client::Error>,
    {
        let mut effects = Vec::new();
        // A pipe can be read only once. Its import stops at a bad line, or before it opens a node.
        if self.is_file() {
            effects.extend(self.check().await.map_err(|failure| Failure {
                message: format!("{}. Nothing was imported", failure.message),
                ..failure
            })?);
        }
        let may_open = self.is_agreed || !effects.is_empty();
        let extras = self.extras::<E>().await?;
        let mut records = self.open()?;
        effects.extend(self.leaving_grants::<E>(&mut records).await?);
        let mut unguarded = Unguarded::Refused;
        if let Some(first) = extras.last() {
            let count = counted(extras.len(), "node");
            effects
                .push(format!("this DELETES {count} that the file lacks, such as {}", first.path));
            unguarded = Unguarded::needed(self.server.client).await?;
            if unguarded == Unguarded::Accepted {
                effects.push(UNGUARDED_RISK.to_owned());
            }
        }
        if self.root == "/" {
            effects.insert(0, "this import can change every node below /".to_owned());
        }
        if !effects.is_empty() {
            let plan = format!("On {}, {}", self.server.port.servers, effects.join("; "));
            if self.is_agreed {
                note(&plan);
            } else {
                confirm(&plan).await?;
            }
        }
        let mut transactions = Progress::on_terminal("transactions to restore sequence counters");
        let import = self.import().opening(may_open);
        let import = import.advancing(self.steps_max, move || transactions.add(1));
        let (mut imported, mut outcome) = self.feed::<E>(import, records).await;
        if outcome.is_ok() {
            outcome = self.prune(&extras, unguarded, &mut imported).await;
        }
        // With a limit of 0 the user has asked to leave the counters as they are.
        if let Some(text) = imported.shortfall().filter(|_| self.steps_max > 0) {
            outcome = outcome.and(Err(Failure::new(text).into()));
        }
        Ok((imported, outcome))
    }

    fn import<'i>(&'i self) -> Import<'i> {
        Import::new(self.server.client, self.root, self.overwrites)
    }

    fn is_file(&self) -> bool {
        self.file.is_some_and(Path::is_file)
    }

    fn open(&self) -> Result<Records, Failure> {
        let stdin = || Ok(Records::read(std::io::stdin(), "standard input".to_owned()));
        self.file.map_or_else(stdin, Records::open)
    }

    async fn next(&self, records: &mut Records) -> Result<Option<Record>, Failure> {
        let Some(record) = records.next().await? else { return Ok(None) };
        record.check(self.root).map_err(|error| Failure::new(error.to_string()))?;
        // Only the export of a chroot has such a record.
        if self.root == "/"
            && self.server.port.own_nodes().is_some_and(|own| is_within(&record.path, own))
        {
            let text = "/zookeeper belongs to the servers; import this export below another path";
            return Err(Failure::invalid(text));
        }
        if !self.is_agreed && record.has_masked_acl() {
            return Err(Failure::new(format!(
                "{}: its ACL lacks a digest, so that user would have no access. Export it with the \
                 permission ADMIN, or pass --yes",
                record.path_below(self.root)
            )));
        }
        Ok(Some(record))
    }

    async fn feed<E>(
        &self,
        mut import: Import<'_>,
        mut records: Records,
    ) -> (Imported, Result<(), E>)
    where
        E: From<Failure> + From<client::Error>,
    {
        let mut progress = Progress::on_terminal("records read");
        let pushed: Result<(), E> = async {
            while let Some(record) = self.next(&mut records).await? {
                import.push(record).await?;
                progress.add(1);
            }
            Ok(())
        }
        .await;
        import.finish(pushed).await
    }

    /// Reads the whole file. Says which existing nodes it would open.
    async fn check(&self) -> Result<Option<String>, Failure> {
        let mut records = self.open()?;
        if self.overwrites {
            let (counts, outcome) =
                self.feed::<Failure>(self.import().dry_run(|_, _| ()), records).await;
            return outcome.map(|()| counts.opening());
        }
        while self.next(&mut records).await?.is_some() {}
        Ok(None)
    }

    /// Says so if roles protected the exported nodes, and would not protect the imported ones.
    async fn leaving_grants<E>(&self, records: &mut Records) -> Result<Option<String>, E>
    where
        E: From<Failure> + From<client::Error>,
    {
        let is_granted = records.peek().await.is_some_and(|top| top.is_granted);
        let leaves =
            is_granted && self.server.coverage::<E>(self.root).await? != Some(Coverage::Whole);
        Ok(leaves.then(|| Imported::leaving_grants(self.root)))
    }

    /// The nodes to prune, children first.
    async fn extras<E>(&self) -> Result<Vec<Seen>, E>
    where
        E: From<Failure> + From<client::Error>,
    {
        if !self.prunes {
            return Ok(Vec::new());
        }
        if !self.is_file() {
            let text =
                "--prune needs a file, because a pipe that breaks looks like a smaller export";
            return Err(Failure::invalid(text).into());
        }
        if is_within(&format!("{}{}", self.server.port.chroot(), self.root), OWN_NODES) {
            let text = "/zookeeper belongs to the servers, and cannot be pruned";
            return Err(Failure::invalid(text).into());
        }
        let mut wanted = HashSet::new();
        let mut records = self.open()?;
        while let Some(record) = self.next(&mut records).await? {
            // A node that the file names keeps its ancestors, also if those have no record.
            let path = record.path_below(self.root);
            let mut next = Some(path.as_str());
            while let Some(path) = next.filter(|path| !wanted.contains(*path)) {
                wanted.insert(path.to_owned());
                next = ops::subtree::path::parent(path);
            }
        }
        let mut removable = Removable::default();
        let mut walk =
            Walk::names(self.server.client, self.root).except(self.server.port.own_nodes());
        loop {
            match walk.next().await {
                Ok(Some(node)) if wanted.contains(&node.path) => {}
                Ok(Some(node)) => removable.add(node.path, &node.stat),
                Err(error) if error.code() != ErrorCode::NoNode => return Err(error.into()),
                _ => return Ok(removable.finish().0),
            }
        }
    }

    async fn prune<E>(
        &self,
        extras: &[Seen],
        unguarded: Unguarded,
        imported: &mut Imported,
    ) -> Result<(), E>
    where
        E: From<Failure> + From<client::Error>,
    {
        let mut deletion = Deletion::new(self.server.client);
        deletion.chroot_len = self.server.port.chroot().len();
        let outcome = deletion.delete_unchanged(extras, unguarded).await;
        imported.deleted = deletion.deleted as u64;
        outcome?;
        if deletion.spared == 0 {
            return Ok(());
        }
        let text = format!(
            "another client has changed {} that the file lacks; to delete them too, import again",
            counted(deletion.spared, "node")
        );
        Err(Failure::new(text).into())
    }
}
