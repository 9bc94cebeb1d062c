//! Prints how often per second a lock passes between contenders that have a session each.
//!
//! With `release` a contender waits for the deletion of its node before it queues again, as Curator
//! does. With `drop` the two requests are pipelined.
//!
//! `handover_benchmark release|drop SERVERS CONTENDERS WARM_UP_SECONDS SECONDS`

use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::time::{Duration, Instant};

use oxkeeper_client::Client;
use oxkeeper_recipes::Mutex;
use tokio::task::JoinSet;
use tokio::time::sleep;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [mode, servers, contenders, warm_up, seconds] = &args[..] else {
        return Err("expected five arguments; see the top of this example".into());
    };
    let (handovers, mut tasks) = (Arc::new(AtomicU32::new(0)), JoinSet::new());
    for _ in 0..contenders.parse()? {
        let mutex = Mutex::new(&Client::connect(servers).await?, "/benchmark/rust");
        tasks.spawn(contend(mutex, mode == "release", handovers.clone()));
    }
    sleep(Duration::from_secs(warm_up.parse()?)).await;
    let (before, started) = (handovers.load(Relaxed), Instant::now());
    sleep(Duration::from_secs(seconds.parse()?)).await;
    if let Some(failed) = tasks.try_join_next() {
        failed??;
    }
    let count = f64::from(handovers.load(Relaxed) - before);
    println!("{:.0}", count / started.elapsed().as_secs_f64());
    Ok(())
}

async fn contend(
    mutex: Mutex,
    awaits_release: bool,
    handovers: Arc<AtomicU32>,
) -> Result<(), oxkeeper_recipes::Error> {
    loop {
        let guard = mutex.acquire().await?;
        if awaits_release {
            guard.release().await?;
        }
        handovers.fetch_add(1, Relaxed);
    }
}
