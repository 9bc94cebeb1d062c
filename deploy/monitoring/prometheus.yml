# One job for each ensemble. The targets are the admin ports, or those of metricsProvider.httpPort.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: oxkeeper
    static_configs:
      - targets: [zoo1:8080, zoo2:8080, zoo3:8080]
