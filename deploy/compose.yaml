# Three servers on one machine; see docs/guide/containers.md.
#
#   ZOO_SUPER_PASSWORD=... docker compose -f deploy/compose.yaml up --build --wait
#
# The console is at http://localhost:8081/console/. Sign in as `super`, with that password.
name: oxkeeper

x-environment: &environment
  ZOO_SERVERS: server.1=zk1:2888:3888;2181 server.2=zk2:2888:3888;2181 server.3=zk3:2888:3888;2181
  ZOO_DATA_LOG_DIR: /data
  ZOO_AUTOPURGE_PURGEINTERVAL: 1
  ZOO_SUPER_PASSWORD: ${ZOO_SUPER_PASSWORD:?choose a password for the super user}
  # For `docker compose exec zk1 oxkeeper ...`.
  OXKEEPER_AUTH: digest:super:${ZOO_SUPER_PASSWORD}

x-server: &server
  build: ..
  restart: unless-stopped
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Unlike the image's own check, this one needs a quorum.
  healthcheck:
    test: [CMD, sh, -c, "oxkeeper 4lw localhost 2181 srvr | grep Mode"]
    interval: 10s
    timeout: 10s
    start_period: 60s

services:
  zk1:
    <<: *server
    hostname: zk1
    environment:
      <<: *environment
      ZOO_MY_ID: 1
    ports: ["127.0.0.1:2181:2181", "127.0.0.1:8081:8080"]
    volumes: ["zk1:/data"]
  zk2:
    <<: *server
    hostname: zk2
    environment:
      <<: *environment
      ZOO_MY_ID: 2
    ports: ["127.0.0.1:2182:2181", "127.0.0.1:8082:8080"]
    volumes: ["zk2:/data"]
  zk3:
    <<: *server
    hostname: zk3
    environment:
      <<: *environment
      ZOO_MY_ID: 3
    ports: ["127.0.0.1:2183:2181", "127.0.0.1:8083:8080"]
    volumes: ["zk3:/data"]

volumes:
  zk1:
  zk2:
  zk3:
