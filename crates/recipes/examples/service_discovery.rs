//! Registers an instance of a service and watches it come and go.
//!
//! `cargo run -p oxkeeper-recipes --example service_discovery -- localhost:2181`

use oxkeeper_client::Options;
use oxkeeper_recipes::{ClientSource, Error, Instance, Instances, Registry};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let servers = std::env::args().nth(1).unwrap_or_else(|| "localhost:2181".to_owned());
    // With this source, the registration and the watch survive a session expiry.
    let source = ClientSource::reconnecting(Options::new(), &servers)?;
    let registry = Registry::new(&source, "/services");

    let mut service = registry.watch("example").await?;
    print(service.next().await?);
    let registration = registry.register(&Instance::new("example", "10.0.0.5", 8080)).await?;
    print(service.next().await?);
    registration.remove().await?;
    print(service.next().await?);
    source.close().await
}

fn print(instances: Instances) {
    let endpoints: Vec<_> = instances.available.iter().filter_map(Instance::endpoint).collect();
    println!("{endpoints:?}");
}
