version: v2
plugins:
  - { local: protoc-gen-py, out: gen }
  - { local: protoc-gen-connectrpc, out: gen }
