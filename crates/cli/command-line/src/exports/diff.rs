//! Two subtrees side by side: both come sorted, so only the heads are in memory.

use std::cmp::Ordering;

use ops::Failure;
use ops::subtree::path::walk_order;
use ops::subtree::{Difference, Export, Record};

use super::Records;

pub enum Side<'a> {
    Server(Box<Export<'a>>),
    /// An export, and the last path of it.
    File(Box<Records>, Option<String>),
}

/// Tells `report` each node that differs, by its path below the roots. Fails if there is one.
pub async fn diff<E>(
    mut here: Side<'_>,
    mut there: Side<'_>,
    mut report: impl FnMut(&str, Difference) -> Result<(), E>,
) -> Result<(), E>
where
    E: From<Failure> + From<client::Error>,
{
    let mut differences = 0_u64;
    let mut left = here.next::<E>().await?;
    let mut right = there.next::<E>().await?;
    loop {
        let (order, path, difference) = match (&left, &right) {
            (None, None) => break,
            (Some(left), None) => (Ordering::Less, &left.path, Some(Difference::Extra)),
            (None, Some(right)) => (Ordering::Greater, &right.path, Some(Difference::Missing)),
            (Some(left), Some(right)) => match walk_order(&left.path, &right.path) {
                Ordering::Less => (Ordering::Less, &left.path, Some(Difference::Extra)),
                Ordering::Greater => (Ordering::Greater, &right.path, Some(Difference::Missing)),
                Ordering::Equal => {
                    let difference = Difference::of(left.data != right.data, left.acl != right.acl);
                    (Ordering::Equal, &left.path, difference)
                }
            },
        };
        if let Some(difference) = difference {
            differences += 1;
            report(if path.is_empty() { "/" } else { path }, difference)?;
        }
        if order.is_le() {
            left = here.next::<E>().await?;
        }
        if order.is_ge() {
            right = there.next::<E>().await?;
        }
    }
    match differences {
        0 => Ok(()),
        1 => Err(Failure::new("1 node differs").into()),
        count => Err(Failure::new(format!("{count} nodes differ")).into()),
    }
}

impl<'a> Side<'a> {
    pub fn server(client: &'a client::Client, root: &'a str, except: Option<&str>) -> Self {
        Side::Server(Box::new(Export::new(client, root, except)))
    }

    pub fn file(records: Records) -> Self {
        Side::File(Box::new(records), None)
    }

    async fn next<E>(&mut self) -> Result<Option<Record>, E>
    where
        E: From<Failure> + From<client::Error>,
    {
        match self {
            Side::Server(export) => Ok(export.next().await?),
            Side::File(records, last) => {
                let Some(record) = records.next().await? else { return Ok(None) };
                if last.as_ref().is_some_and(|last| walk_order(last, &record.path).is_ge()) {
                    let text =
                        format!("{} is out of order in the file; export it again", record.path);
                    return Err(Failure::new(text).into());
                }
                *last = Some(record.path.clone());
                Ok(Some(record))
            }
        }
    }
}
