packages:
  - packages/*
  - release
  - test
  - bench
  - examples/*

# One version of each dependency for the whole workspace.
catalog:
  '@ai-sdk/react': 4.0.192
  '@biomejs/biome': 2.6.12
  '@bufbuild/buf': 1.76.0
  '@bufbuild/protobuf': 2.17.0
  '@bufbuild/protoc-gen-es': 2.17.0
  # All three Connect packages move together.
  '@connectrpc/connect': 2.4.1
  '@connectrpc/connect-node': 2.4.1
  '@connectrpc/connect-web': 2.4.1
  '@durable-streams/aisdk-transport': 0.0.7
  '@durable-streams/client': 0.2.7
  '@durable-streams/server-conformance-tests': 0.3.6
  '@durable-streams/state': 0.3.1
  '@durable-streams/tanstack-ai-transport': 0.0.9
  '@durable-streams/y-durable-streams': 0.2.7
  # Exact: flow-control.ts works around two private names of this version.
  '@grpc/grpc-js': 1.14.7
  '@hono/node-server': 2.2.0
  # The oldest API that millrace/opentelemetry supports, and the SDK that goes with it.
  '@opentelemetry/api': 1.9.1
  '@opentelemetry/context-async-hooks': 2.12.1
  '@opentelemetry/core': 2.12.2
  '@opentelemetry/sdk-trace-base': 2.12.2
  '@peculiar/x509': 3.1.0
  '@platformatic/kafka': 2.15.0
  '@prometheus-io/client': 0.16.1
  '@tanstack/db': 0.15.2
  '@types/node': 24.19.3
  '@types/pg': 8.23.1
  '@types/react': 19.3.4
  '@types/react-dom': 19.3.0
  '@vitest/coverage-v8': 5.1.2
  ai: 7.1.5
  aws4fetch: 1.0.20
  axe-core: 4.14.1
  commander: 15.1.0
  croner: 11.2.0
  fast-check: 5.0.1
  hono: 5.0.7
  jose: 6.3.1
  kafkajs: 2.2.4
  knip: 6.56.0
  lmdb: 3.5.9
  # Development and CI run this Node, whatever is installed on the machine.
  node: 24.21.0
  oauth4webapi: 3.8.9
  pg: 8.23.1
  pino: 10.4.0
  playwright-core: 1.66.1
  preact: 11.3.0
  react: 19.3.1
  react-dom: 19.3.1
  # Needed by @peculiar/x509.
  reflect-metadata: 0.2.2
  # The one that vitest brings along.
  rolldown: 1.6.0
  # Newer ones do not run with Node 20, which builds the package for some who install it from git.
  rolldown-plugin-dts: 0.23.2
  rxjs: 7.8.2
  typescript: 7.1.2
  valibot: 1.6.0
  # vitest and its coverage provider move together.
  vitest: 5.1.2
  yaml: 2.9.1
  yjs: ^13.6.33
  zod: 4.6.7

# The suite has to register its tests with the Vitest that runs them, which is hoisted, and not with a copy of its own.
overrides:
  '@durable-streams/server-conformance-tests>vitest': '-'
  # The adapter asks for version 6 of the AI SDK, but imports only types from it.
  '@durable-streams/aisdk-transport>ai:peer': ^7.0.0
  'typedoc>typescript:peer': '-'

# TypeDoc needs the compiler's JavaScript API, which TypeScript 7 lacks. It gets an older compiler instead of its peer.
packageExtensions:
  typedoc:
    dependencies:
      typescript: 6.0.3

# `node` has to place its binary. The others work without their install scripts: they ship prebuilt binaries.
allowBuilds:
  node: true
  '@bufbuild/buf': false
  esbuild: false
  lmdb: false
  msgpackr-extract: false
  protobufjs: false

# The tools that scripts of the root call. test/ and release/ declare them, since the root's dependencies are also those of
# the published package.
publicHoistPattern:
  - '@arethetypeswrong/cli'
  - '@biomejs/biome'
  - '@bufbuild/buf'
  - '@bufbuild/protoc-gen-es'
  - '@types/node'
  - knip
  - node
  - publint
  - typescript
  - vitest

# What packages ask of Node is compared with the one that runs them (the catalog's), not with the one that runs pnpm.
nodeVersion: 24.21.0

verifyDepsBeforeRun: install
