//! Gives each shared dependency the features that it has in a build of the whole workspace.
//!
//! Cargo selects features by the packages on its command line, so `cargo test -p X` would compile
//! dependencies again for each X. The other crates have this one as a dev-dependency only, so it
//! affects neither the shipped program nor the users of the libraries.
