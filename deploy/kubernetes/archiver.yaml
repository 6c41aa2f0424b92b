# Archives the cluster continuously, once kustomization.yaml lists it. docs/operate/backup.md says how to make the Secrets.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: millrace-archiver
  labels: { app: millrace-archiver }
spec:
  replicas: 1
  selector: { matchLabels: { app: millrace-archiver } }
  template:
    metadata:
      # The label of the nodes would put this pod behind their Services, and let it reach their peer port.
      labels: { app: millrace-archiver }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: archiver
          image: millrace
          args: [backup, follow, $(ARCHIVE_ADDRESS), --keep, 7d, --key-file, /secrets/archive.key]
          # ARCHIVE_ADDRESS and the AWS_ variables.
          envFrom:
            - secretRef: { name: millrace-archive-store }
          env:
            - { name: MILLRACE_URL, value: "https://millrace-1.millrace:7070,https://millrace-2.millrace:7070,https://millrace-3.millrace:7070" }
            - { name: MILLRACE_CA, value: /tls/ca.crt }
            - { name: MILLRACE_TOKEN, value: "@/secrets/archiver.token" }
          volumeMounts:
            - { name: ca, mountPath: /tls, readOnly: true }
            - { name: secrets, mountPath: /secrets, readOnly: true }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 512Mi }
      volumes:
        - { name: ca, secret: { secretName: millrace-ca } }
        - { name: secrets, secret: { secretName: millrace-archiver, defaultMode: 0440 } }
---
# Nobody calls the archiver. It reaches the store, and the nodes on their client port, which network-policy.yaml opens.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: millrace-archiver
  labels: { app: millrace-archiver }
spec:
  podSelector: { matchLabels: { app: millrace-archiver } }
  policyTypes: [Ingress]
