# Three nodes with TLS and authentication on one machine. In the root of the repository:
#     docker build -f deploy/Dockerfile --build-arg REVISION=$(git rev-parse HEAD) -t millrace .
#     docker compose -f deploy/compose.yaml up --detach --wait
name: millrace

x-settings: &settings
  MILLRACE_DATA_DIR: /data/node
  MILLRACE_LISTEN_CLIENT: 0.0.0.0:7070
  MILLRACE_LISTEN_PEER: 0.0.0.0:7080
  MILLRACE_TLS_CA: /tls/ca.crt
  MILLRACE_AUTH_ENABLED: "true"
  MILLRACE_CLUSTER_NODES: |
    [
      { "node": 1, "clientUrl": "https://node-1:7070", "peerAddress": "node-1:7080" },
      { "node": 2, "clientUrl": "https://node-2:7070", "peerAddress": "node-2:7080" },
      { "node": 3, "clientUrl": "https://node-3:7070", "peerAddress": "node-3:7080" }
    ]
  # For commands in these containers, which may do what the node may: everything.
  MILLRACE_URL: https://node-1:7070,https://node-2:7070,https://node-3:7070
  MILLRACE_CA: /tls/ca.crt

x-container: &container
  image: millrace
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-init: &init
  <<: *container
  depends_on:
    certs: { condition: service_completed_successfully }
  entrypoint: [sh, -c]
  command:
    - "[ -e /data/node/founding ] || [ -e /data/node/joining ] || [ -e /data/node/served ] || exec millrace init --or-join > /dev/null"

x-node: &node
  <<: *container
  restart: unless-stopped
  # Longer than shutdownMs, in which leaderships move to other nodes.
  stop_grace_period: 30s
  # See docs/operate/sizing.md. Without a limit, each node would size its budgets as if it had the machine to itself.
  mem_limit: 2g
  ulimits: { nofile: 65536 }
  healthcheck:
    test: [CMD, node, /opt/millrace/healthcheck.mjs, "127.0.0.1:7090/readyz"]
    interval: 5s
    timeout: 10s
    retries: 12

services:
  # Makes the CA once, in a volume of its own, and new certificates of the nodes each time it runs.
  certs:
    <<: *container
    volumes: ["ca:/data", "tls:/tls"]
    entrypoint: [sh, -ec]
    command:
      - |
        [ -e ca.crt ] || millrace certs create-ca --nodes 3 --out .
        cp ca.crt /tls
        millrace certs create-node 1 --host node-1 --ca-dir . --out /tls --force
        millrace certs create-node 2 --host node-2 --ca-dir . --out /tls --force
        millrace certs create-node 3 --host node-3 --ca-dir . --out /tls --force

  init-1:
    <<: *init
    environment: &environment-1
      <<: *settings
      MILLRACE_NODE: 1
      MILLRACE_TLS_CERT: &cert-1 /tls/node-1.crt
      MILLRACE_TLS_KEY: &key-1 /tls/node-1.key
      MILLRACE_CERT: *cert-1
      MILLRACE_CERT_KEY: *key-1
    volumes: &volumes-1 ["node-1:/data", "tls:/tls:ro"]
  node-1:
    <<: *node
    depends_on:
      init-1: { condition: service_completed_successfully }
    environment: *environment-1
    volumes: *volumes-1

  init-2:
    <<: *init
    environment: &environment-2
      <<: *settings
      MILLRACE_NODE: 2
      MILLRACE_TLS_CERT: &cert-2 /tls/node-2.crt
      MILLRACE_TLS_KEY: &key-2 /tls/node-2.key
      MILLRACE_CERT: *cert-2
      MILLRACE_CERT_KEY: *key-2
    volumes: &volumes-2 ["node-2:/data", "tls:/tls:ro"]
  node-2:
    <<: *node
    depends_on:
      init-2: { condition: service_completed_successfully }
    environment: *environment-2
    volumes: *volumes-2

  init-3:
    <<: *init
    environment: &environment-3
      <<: *settings
      MILLRACE_NODE: 3
      MILLRACE_TLS_CERT: &cert-3 /tls/node-3.crt
      MILLRACE_TLS_KEY: &key-3 /tls/node-3.key
      MILLRACE_CERT: *cert-3
      MILLRACE_CERT_KEY: *key-3
    volumes: &volumes-3 ["node-3:/data", "tls:/tls:ro"]
  node-3:
    <<: *node
    depends_on:
      init-3: { condition: service_completed_successfully }
    environment: *environment-3
    volumes: *volumes-3

  # Archives the cluster continuously, with `--profile archiver`. docs/operate/backup.md says what comes before.
  archiver:
    <<: *container
    profiles: [archiver]
    restart: unless-stopped
    mem_limit: 512m
    # The image's check asks a node's port, and the archiver opens none.
    healthcheck: { disable: true }
    command: [backup, follow, "${ARCHIVE_ADDRESS:-}", --keep, 7d, --key-file, /data/archive.key]
    environment:
      MILLRACE_URL: https://node-1:7070,https://node-2:7070,https://node-3:7070
      MILLRACE_CA: /data/ca.crt
      MILLRACE_TOKEN: "@/data/archiver.token"
      # These and ARCHIVE_ADDRESS come from the shell, or from the file of --env-file.
      AWS_ACCESS_KEY_ID:
      AWS_SECRET_ACCESS_KEY:
      AWS_SESSION_TOKEN:
      AWS_REGION:
      AWS_ENDPOINT_URL:
    # Holds only the three files above. The volume tls is not mounted, because the key of a node allows everything.
    volumes: ["archiver:/data"]

volumes:
  archiver:
  ca:
  tls:
  node-1:
  node-2:
  node-3:
