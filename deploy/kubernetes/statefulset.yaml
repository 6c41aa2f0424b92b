apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: millrace
  labels: { app: millrace }
spec:
  serviceName: millrace
  replicas: 3
  ordinals: { start: 1 }
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: millrace } }
  template:
    metadata:
      labels: { app: millrace }
    spec:
      # The five minutes of preStop, and the stop itself.
      terminationGracePeriodSeconds: 360
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector: { matchLabels: { app: millrace } }
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: millrace } }
      initContainers:
        - name: init
          image: millrace
          command:
            - sh
            - -c
            - "[ -e /data/node/founding ] || [ -e /data/node/joining ] || [ -e /data/node/served ] || exec millrace init --or-join > /dev/null"
          env: &env
            - { name: MILLRACE_CONFIG, value: /config/millrace.yaml }
            - name: MILLRACE_NODE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } }
            - { name: MILLRACE_TLS_CERT, value: /tls/node-$(MILLRACE_NODE).crt }
            - { name: MILLRACE_TLS_KEY, value: /tls/node-$(MILLRACE_NODE).key }
            # For commands in these containers, which may do what the node may: everything. The pods have names also while none
            # is ready, when the Service millrace-client leads nowhere. The pod's own node is asked first.
            - { name: MILLRACE_URL, value: "https://millrace-$(MILLRACE_NODE).millrace:7070,https://millrace-1.millrace:7070,https://millrace-2.millrace:7070,https://millrace-3.millrace:7070" }
            - { name: MILLRACE_CA, value: /tls/ca.crt }
            - { name: MILLRACE_CERT, value: /tls/node-$(MILLRACE_NODE).crt }
            - { name: MILLRACE_CERT_KEY, value: /tls/node-$(MILLRACE_NODE).key }
          volumeMounts: &mounts
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /config, readOnly: true }
            - { name: tls, mountPath: /tls, readOnly: true }
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # See docs/operate/sizing.md. A node uses about one core, and needs at least 512Mi.
          resources: &resources
            requests: { cpu: "1", memory: 1Gi }
            limits: { memory: 2Gi }
      containers:
        - name: millrace
          image: millrace
          args: [serve]
          env: *env
          volumeMounts: *mounts
          securityContext: *restricted
          resources: *resources
          ports:
            - { name: client, containerPort: 7070 }
            - { name: peer, containerPort: 7080 }
            - { name: admin, containerPort: 7090 }
          lifecycle:
            # Kubernetes replaces a pod also while another one is down.
            preStop:
              exec:
                command: [sh, -c, 'exec millrace cluster may-stop "$MILLRACE_NODE" --wait 5m']
          readinessProbe:
            httpGet: { path: /readyz, port: admin, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /livez, port: admin, scheme: HTTPS }
            timeoutSeconds: 5
            failureThreshold: 6
            # A node that hangs is not waited for.
            terminationGracePeriodSeconds: 30
      volumes:
        - { name: config, configMap: { name: millrace } }
        - { name: tls, secret: { secretName: millrace-tls, defaultMode: 0440 } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        # storageClassName: the default class of the cluster, unless you name one. It cannot be changed later.
        accessModes: [ReadWriteOncePod]
        resources: { requests: { storage: 100Gi } }
