/** Helpers for tests of other packages. No product code imports them. */
export { appendErasure } from '../features/erasure/erasing-tombstone.ts'
export { MemoryCluster, type MemoryClusterOptions } from './memory-cluster.ts'
