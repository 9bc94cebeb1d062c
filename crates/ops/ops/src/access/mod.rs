//! Reads and changes users and roles over the client port, for the commands and the console's API.

mod change;
pub mod coverage;
mod plan;
pub mod report;
pub mod store;
pub mod subject;
pub mod view;

pub use change::{Change, Edit, UserItems};
pub use plan::Plan;
