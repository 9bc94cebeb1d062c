//! Ensembles of real processes.

mod catch_up;
mod damage;
mod election;
mod empty_servers;
mod failover;
mod faults;
mod foreign_peers;
mod four_letter_words;
mod kept_clients;
mod large_sync;
mod linearizable;
mod load;
mod mixed;
mod observer_master;
mod oracle_path;
mod reconfig;
mod recover;
mod sasl;
mod sessions;
mod tls;
