# `buf generate` in this folder writes the messages, and clients for gRPC and Connect, into the module `millrace`.
version: v2
inputs:
  - directory: ..
plugins:
  - { local: [go, tool, protoc-gen-go], out: ., opt: module=millrace }
  - { local: [go, tool, protoc-gen-go-grpc], out: ., opt: module=millrace }
  - { local: [go, tool, protoc-gen-connect-go], out: ., opt: module=millrace }
