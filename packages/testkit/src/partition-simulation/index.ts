export { FOCUSES, type Focus } from './plan.ts'
export { simulatePartitions } from './simulate-partitions.ts'
