export * from './held-record.ts'
export * from './held-records.ts'
export { Pace } from './pace.ts'
export { blockingExcess, freeRoom } from './room.ts'
