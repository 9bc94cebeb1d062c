//! Writes an export to a file or to standard output.

use std::fs::{self, File};
use std::io::{self, BufWriter, Stdout, Write};
use std::path::Path;

use ops::Failure;
use ops::access::coverage::Coverage;
use ops::subtree::{Export, Record, is_world_readable};

use super::file::ExportFile;
use super::{Records, Server};
use crate::Progress;
use crate::prompt::confirm;

const STDOUT_BUFFER_BYTES: usize = 64 << 10;

pub struct ExportWriter {
    name: String,
    file: Option<ExportFile>,
    stdout: BufWriter<Stdout>,
    progress: Progress,
    /// Whether not every client may read the nodes so far.
    is_private: bool,
}

impl ExportWriter {
    /// Without `is_agreed`, it asks before it replaces a file that is no export.
    pub async fn create(path: Option<&Path>, is_agreed: bool) -> Result<Self, Failure> {
        if let Some(path) = path
            && !is_agreed
            && is_other_file(path).await
        {
            confirm(&format!("{} is no export, and would be replaced", path.display())).await?;
        }
        let name = path.map_or("standard output".to_owned(), |path| path.display().to_string());
        Ok(ExportWriter {
            file: path.map(ExportFile::create).transpose().map_err(|it| failure(&name, &it))?,
            name,
            stdout: BufWriter::with_capacity(STDOUT_BUFFER_BYTES, io::stdout()),
            progress: Progress::on_terminal("nodes exported"),
            is_private: false,
        })
    }

    pub fn add(&mut self, record: &Record) -> Result<(), Failure> {
        self.progress.add(1);
        self.is_private |=
            record.is_granted || !record.acl_list().is_some_and(|it| is_world_readable(&it));
        let out = self.file.as_mut().map_or(&mut self.stdout as &mut dyn Write, ExportFile::writer);
        writeln!(out, "{}", record.to_json()).map_err(|error| failure(&self.name, &error))
    }

    /// Adds a subtree of a server. ZooKeeper's own nodes stay out of an export of the root.
    pub async fn add_subtree<E>(&mut self, server: Server<'_>, root: &str) -> Result<(), E>
    where
        E: From<Failure> + From<client::Error>,
    {
        let mut export = Export::new(server.client, root, server.port.own_nodes());
        let Some(top) = export.next().await? else { return Ok(()) };
        let coverage = server.coverage::<E>(root).await?;
        self.is_private |= coverage.is_none();
        let is_granted = matches!(coverage, Some(Coverage::Part | Coverage::Whole));
        let mut first_masked = None;
        let mut next = Some(Record { is_granted, ..top });
        while let Some(record) = next {
            if first_masked.is_none() && record.has_masked_acl() {
                first_masked = Some(record.path_below(root));
            }
            self.add(&record)?;
            next = export.next().await?;
        }
        if let Some(path) = first_masked {
            server.output.note(&format!(
                "the export lacks the digests of some ACLs, such as that of {path}; reading them \
                 needs the permission ADMIN"
            ));
        }
        Ok(())
    }

    /// Puts the file in its place, and returns the number of nodes.
    pub fn finish(mut self) -> Result<u64, Failure> {
        let finished = match self.file {
            Some(file) => file.finish(self.is_private),
            None => self.stdout.flush(),
        };
        finished.map(|()| self.progress.count()).map_err(|error| failure(&self.name, &error))
    }
}

fn failure(name: &str, error: &io::Error) -> Failure {
    Failure::new(format!("{name}: {error}"))
}

/// Whether a file has content that does not begin like an export.
async fn is_other_file(path: &Path) -> bool {
    let has_content = fs::metadata(path).is_ok_and(|file| file.is_file() && file.len() > 0);
    if !has_content || ExportFile::is_stream(path) {
        return false;
    }
    let Ok(file) = File::open(path) else { return true };
    Records::read(file, String::new()).next().await.is_err()
}
