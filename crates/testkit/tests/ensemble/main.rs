//! Ensembles of real processes.

mod catching_up;
mod damage;
mod empty;
mod failover;
mod faults;
mod joining;
mod logins;
mod masters;
mod mixed;
mod operators;
mod oracle;
mod reconfig;
mod secure;
mod sessions;
mod strangers;
mod walk;
mod work;
