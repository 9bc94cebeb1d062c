//! A worker that stays registered across disconnects and expiries.

use std::env;
use std::time::Duration;

use oxkeeper_client::{CreateMode, ErrorCode, Event, Options, State};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut options = Options::new()
        .session_timeout(Duration::from_secs(10))
        .digest_login("app", &env::var("APP_PASSWORD")?);
    if let Ok(dir) = env::var("OXKEEPER_TLS_DIR") {
        options = options.tls_dir(dir)?;
    }
    // A client has one session, so each expiry needs a new one.
    loop {
        let (client, mut events) = options.clone().open(&env::var("OXKEEPER_SERVERS")?)?;
        while let Some(event) = events.next().await {
            match event {
                Event::State(State::Connecting) => println!("disconnected: pause the work"),
                Event::State(State::Expired) => println!("expired: the node is gone"),
                Event::State(State::AuthFailed) => return Err("the login was refused".into()),
                Event::State(State::Connected) => {
                    let path = format!("/workers/{}", client.session().id);
                    match client.create(&path, CreateMode::Ephemeral).await.map_err(|it| it.code())
                    {
                        // The node exists if the session has survived.
                        Ok(_) | Err(ErrorCode::NodeExists) => println!("registered: do the work"),
                        // Another state follows.
                        Err(ErrorCode::ConnectionLoss | ErrorCode::SessionExpired) => {}
                        Err(code) => return Err(code.message().into()),
                    }
                }
                _ => {}
            }
        }
    }
}
