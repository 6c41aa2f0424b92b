export {
  type CoverageCounts,
  type CoverageName,
  FAULTS,
  neverOccurred,
  OPERATIONS,
  TRANSITIONS,
} from './base/coverage.ts'
export { planOf, type Schedule } from './base/plan.ts'
export { withSealedGlobals } from './base/sealed-globals.ts'
export { shrink } from './shrink.ts'
export { type RunResult, simulate } from './simulation.ts'
