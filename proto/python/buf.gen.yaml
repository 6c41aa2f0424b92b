# `buf generate` in this folder writes the messages and Connect clients into `gen`. requirements.txt has the plugins.
version: v2
inputs:
  - directory: ..
plugins:
  - { local: protoc-gen-py, out: gen }
  - { local: protoc-gen-connectrpc, out: gen }
