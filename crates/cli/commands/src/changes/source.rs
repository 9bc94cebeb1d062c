//! Where `changes` and `history` read: a server, a backup or a data directory.

use std::path::PathBuf;

use backup::StoredChanges;
use command_line::{Failure, Output, TargetArgs, block_on, write_stdout};

use super::feed::{Feed, Printed, Printer};
use crate::backup::Terminal;

#[derive(Debug, clap::Args)]
pub(crate) struct SourceArgs {
    /// Read this backup (a directory or s3://BUCKET/PREFIX) or data directory instead of a server
    #[arg(long, value_name = "SOURCE")]
    from: Option<String>,
    /// The dataLogDir of that data directory
    #[arg(long, value_name = "DIR", requires = "from")]
    from_log_dir: Option<PathBuf>,
}

/// Which changes are wanted.
#[derive(Default)]
pub(crate) struct Selection<'a> {
    pub path: &'a str,
    /// All versions of one node, instead of the changes of a subtree.
    pub is_one_node: bool,
    pub since: Option<&'a str>,
    pub user: Option<&'a str>,
    pub follows: bool,
    pub with_data: bool,
}

impl SourceArgs {
    /// The backup or data directory, if one is named.
    pub fn stored(&self) -> Option<&str> {
        self.from.as_deref()
    }

    pub fn print(
        &self,
        target: &TargetArgs,
        wanted: &Selection<'_>,
        printer: &mut impl Printer,
        output: Output,
    ) -> Result<Printed, Failure> {
        let Selection { path, is_one_node, since, user, follows, with_data } = *wanted;
        let target = target.resolve()?;
        let path = &target.clone().without_servers_variable().full_path(path)?;
        if let Some(from) = self.stored() {
            let from_log_dir = self.from_log_dir.as_deref();
            let is_recursive = !is_one_node;
            let stored =
                StoredChanges { from, from_log_dir, path, is_recursive, since, user, with_data };
            return print_stored(&stored, printer, output);
        }
        let mut query = vec![("path", path.clone()), ("data", with_data.to_string())];
        query.extend(user.map(|user| ("user", user.to_owned())));
        if is_one_node {
            query.extend([("recursive", "false".to_owned()), ("initial", "true".to_owned())]);
        }
        block_on(async {
            let since = since.map(str::to_owned);
            Feed::new(target.admin_with_spares().await?, &query, since, follows, output)
                .print(printer)
                .await
        })
    }
}

fn print_stored(
    stored: &StoredChanges<'_>,
    printer: &mut impl Printer,
    output: Output,
) -> Result<Printed, Failure> {
    let mut count = 0;
    stored.read(&Terminal(output), &mut |json| {
        let change = serde_json::from_str(json).map_err(|error| Failure::new(error.to_string()))?;
        let mut text = String::new();
        printer.print(&change, json, &mut text);
        count += 1;
        write_stdout(text)
    })?;
    Ok(Printed { count, has_hidden: false })
}
