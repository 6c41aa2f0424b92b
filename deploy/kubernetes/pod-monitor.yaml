# For the Prometheus Operator, instead of prometheus.yaml. docs/operate/kubernetes.md says how to make the two Secrets.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: millrace
  labels: { app: millrace }
spec:
  selector: { matchLabels: { app: millrace } }
  # The alerts and the dashboard expect the job millrace.
  jobLabel: app
  podMetricsEndpoints:
    - port: admin
      scheme: https
      authorization:
        credentials: { name: millrace-monitor, key: token }
      # Pods are called by their addresses, which no certificate has.
      tlsConfig:
        ca:
          secret: { name: millrace-ca, key: ca.crt }
        serverName: millrace-client
      relabelings:
        - { sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance }
