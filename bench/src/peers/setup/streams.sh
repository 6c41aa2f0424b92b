#!/usr/bin/env bash
# Installs Debian's redis-server, and the peers of `pnpm bench streams` into $PEERS_HOME/streams (default ~/.peers).
# Needs apt-get as root where redis-server is not there, and npm.
set -euo pipefail
folder=${PEERS_HOME:-$HOME/.peers}/streams
command -v redis-server >/dev/null || { apt-get update -qq && apt-get install -qq -y redis-server; }
mkdir -p "$folder"
cat >"$folder/package.json" <<'JSON'
{
  "name": "peer-streams",
  "private": true,
  "type": "module",
  "dependencies": { "@durable-streams/server": "0.3.7", "redis": "6.4.0", "resumable-stream": "2.2.13" }
}
JSON
(cd "$folder" && npm install --no-audit --no-fund --loglevel=error)
redis-server --version
