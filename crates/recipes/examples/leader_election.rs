//! Three candidates lead in turn. Each records its term with a write that only a leader can make.
//!
//! `cargo run -p oxkeeper-recipes --example leader_election -- localhost:2181`

use oxkeeper_client::{Client, CreateMode, NewNode, Op};
use oxkeeper_recipes::{Election, Error, IdGenerator};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let servers = std::env::args().nth(1).unwrap_or_else(|| "localhost:2181".to_owned());
    tokio::try_join!(lead(&servers, "a"), lead(&servers, "b"), lead(&servers, "c"))?;
    Ok(())
}

async fn lead(servers: &str, id: &str) -> Result<(), Error> {
    let client = Client::connect(servers).await?;
    let leadership = Election::new(&client, "/example/leader").campaign(id).await?;
    let work = async {
        let term = IdGenerator::new(&client, "/example/terms").next().await?;
        let node = NewNode::from(id).mode(CreateMode::Ephemeral);
        leadership.multi(&[Op::Create { path: &format!("/example/terms/{term}"), node }]).await?;
        println!("{id} leads term {term} with token {}", leadership.token());
        Ok::<_, Error>(())
    };
    tokio::select! {
        done = work => done?,
        loss = leadership.lost() => println!("{id} steps down: {loss}"),
    }
    leadership.release().await?;
    Ok(client.close().await?)
}
