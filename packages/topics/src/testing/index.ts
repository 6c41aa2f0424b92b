/** Helpers for tests of other packages. No product code imports them. */
export { MemoryCluster, type MemoryClusterOptions } from './memory-cluster.ts'
