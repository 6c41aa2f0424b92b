# A Prometheus for a cluster of three nodes. docs/operate/monitoring.md says what to change, and where the two files come from.
global: { scrape_interval: 15s }
rule_files: [millrace.rules.yaml]
scrape_configs:
  # The alerts and the dashboard expect millrace in this name.
  - job_name: millrace
    scheme: https
    authorization: { credentials_file: monitor.token }
    tls_config: { ca_file: ca.crt }
    static_configs:
      - targets: ['node1.example.com:7090', 'node2.example.com:7090', 'node3.example.com:7090']
        # Another cluster needs another value.
        labels: { cluster: production }
