export { FOCUSES, type Focus } from './plan.ts'
export { type PartitionRun, simulatePartitions } from './simulate-partitions.ts'
