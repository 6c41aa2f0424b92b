/** The histogram and record checks, exported for the workspace's other benchmarks. */
export * from './histogram.ts'
export * from './stamped-records.ts'
