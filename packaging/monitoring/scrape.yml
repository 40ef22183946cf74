# scrape.yml - add this job to scrape_configs in prometheus.yml, and set `[api] listen = 127.0.0.1:4780` in the node's config.ini.
# Save the output of 'ghostnet token new prometheus --metrics' as ghostnet.token next to prometheus.yml, and make
# the file readable for Prometheus. In a fleet, use metrics.token from 'ghostnet secrets' for all nodes.
# If Prometheus runs on another machine, protect the API with TLS (`--api-tls`).
scrape_configs:
  - job_name: ghostnet
    authorization:
      credentials_file: ghostnet.token
    static_configs:
      - targets: ["127.0.0.1:4780"]
