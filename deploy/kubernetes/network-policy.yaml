# Only nodes reach the port on which nodes talk to each other. Clients, the archiver and monitoring come from anywhere:
# they need a token.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: millrace
  labels: { app: millrace }
spec:
  podSelector: { matchLabels: { app: millrace } }
  policyTypes: [Ingress]
  ingress:
    - ports:
        - { port: 7070 }
        - { port: 7090 }
    - from:
        - podSelector: { matchLabels: { app: millrace } }
      ports:
        - { port: 7080 }
