//! An ensemble without a plaintext client port. Its hosts are two loopback addresses.

use std::fs;
use std::process::{Child, Command, Stdio};

use serde_json::json;
use testkit::java::ox_binary;
use testkit::keys::Keys;
use testkit::poll::wait_until_async;
use testkit::process::free_port;

use super::{Http, column, list};

struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

#[tokio::test]
async fn members_are_asked_over_tls() {
    let Some(keys) = Keys::for_test("members_are_asked_over_tls") else { return };
    let [secure, quorum, election, admin] = [(); 4].map(|()| free_port().unwrap());
    let (key_store, trust_store) = (keys.text("server.pem"), keys.text("ca.pem"));
    let _servers = [1, 2].map(|id| {
        let dir = keys.path(&format!("data{id}"));
        fs::create_dir(&dir).unwrap();
        fs::write(dir.join("myid"), id.to_string()).unwrap();
        let config = format!(
            "dataDir={}\ntickTime=500\ninitLimit=60\nsyncLimit=60\npreAllocSize=64\n\
             secureClientPort={secure}\nsecureClientPortAddress=127.0.0.{id}\n\
             serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n\
             ssl.keyStore.location={key_store}\nssl.trustStore.location={trust_store}\n\
             ssl.hostnameVerification=false\nssl.clientAuth=want\n\
             admin.serverAddress=127.0.0.{id}\nadmin.serverPort={admin}\n\
             server.1=127.0.0.1:{quorum}:{election}\nserver.2=127.0.0.2:{quorum}:{election}\n",
            dir.display()
        );
        fs::write(dir.join("zoo.cfg"), config).unwrap();
        let mut server = Command::new(ox_binary().unwrap());
        server.arg("server").arg(dir.join("zoo.cfg")).stdout(Stdio::null());
        Running(server.spawn().unwrap())
    });
    let http = Http::new(admin);
    let is_ready =
        async || http.request("GET /readyz").send().await.is_ok_and(|it| it.status() == 200);
    wait_until_async("server 1 serves", is_ready).await;
    let http = Http::administrator(admin);
    wait_until_async("server 2 tells its counters", async || {
        http.get("/api/ensemble").await["members"][1]["counters"]["memory_bytes"].is_u64()
    })
    .await;
    let load = http.get("/api/clients").await;
    assert_eq!(column(list(&load["servers"]), "error"), json!([null, null]));
    assert_eq!(http.get("/api/children").await["total"], 1);
}
