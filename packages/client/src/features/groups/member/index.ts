export { blockingExcess, freeCapacity } from './capacity.ts'
export * from './held-record.ts'
export * from './held-records.ts'
export { Pace } from './pace.ts'
