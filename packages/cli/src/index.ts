/**
 * What other programs use of the command line: starting its processes and clusters of them. The testkit does; nothing
 * else in the workspace depends on this package.
 */
export * from './cluster/cluster-summary.ts'
export * from './cluster/cluster-target.ts'
export { nodeStatus } from './cluster/node-api.ts'
export * from './local-cluster/local-cluster.ts'
export * from './local-cluster/local-security.ts'
export * from './local-cluster/node-layout.ts'
export * from './local-cluster/node-process.ts'
export * from './process/child.ts'
export * from './process/entry-point.ts'
export * from './process/ports.ts'
export * from './process/wait-for.ts'
export * from './terminal/exit-code.ts'
