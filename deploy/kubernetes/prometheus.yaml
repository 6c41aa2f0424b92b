# For the configuration of a Prometheus that may list the pods. docs/operate/kubernetes.md says how it gets the two files.
scrape_configs:
  - job_name: millrace
    scheme: https
    authorization: { credentials_file: /etc/millrace/monitor.token }
    # Pods are called by their addresses, which no certificate has.
    tls_config: { ca_file: /etc/millrace/ca.crt, server_name: millrace-client }
    kubernetes_sd_configs:
      - role: pod
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_label_app, __meta_kubernetes_pod_container_port_name]
        regex: millrace;admin
        action: keep
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: instance
      # Keeps the clusters of different namespaces apart, whose pods have the same names.
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
