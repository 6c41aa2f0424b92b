/** Makes the tables of the index by key so small, for one test, that a few records reach every limit. */
import { onTestFinished } from 'vitest'
import { WORK_SIZES } from '../base/work-sizes.ts'

export function useSmallKeyTables(sizes: Partial<Record<keyof typeof WORK_SIZES, number>> = {}): void {
  const before = { ...WORK_SIZES }
  Object.assign(WORK_SIZES, { keyTableEntries: 4, keyTablesMerged: 2, keyPageEntries: 3, keyCandidates: 3 }, sizes)
  onTestFinished(() => void Object.assign(WORK_SIZES, before))
}
