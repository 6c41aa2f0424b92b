/** One cluster for each row of the table, and one test for each cell. `-t 'backup'` runs one row. */
import { beforeAll, describe, expect, test } from 'vitest'
import { isExhaustive } from '../../packages/log-store/src/testing/sample.ts'
import { type Cell, FEATURE_NAMES, type FeatureName, type Row } from './cells.ts'
import { fromSnapshot } from './events/replicas.ts'
import { allKilled } from './events/restarts.ts'
import { meet, type Verdicts } from './meeting.ts'
import { TABLE } from './table.ts'

/** Several waits may use up their limits before a meeting can say what is wrong. */
const MEETING_MS = 420_000

/** Constant folds and purges slow down a whole row. A normal run has them only for questions, a crash and a snapshot. */
function featuresOf({ event, cells }: Row): readonly FeatureName[] {
  if (isExhaustive() || event === allKilled || event === fromSnapshot) return FEATURE_NAMES
  return FEATURE_NAMES.filter(name => (name !== 'compaction' && name !== 'erasing') || cells[name].asks !== undefined)
}

function titleOf({ cannotOccur, asks }: Cell): string {
  if (cannotOccur !== undefined) return `cannot occur: ${cannotOccur}`
  return asks === undefined ? 'runs' : `runs, and ${asks.name}`
}

for (const [name, row] of Object.entries(TABLE))
  describe.runIf(row.lacks === undefined)(row.lacks === undefined ? name : `${name} (needs ${row.lacks})`, () => {
    let verdicts: Verdicts
    beforeAll(async () => {
      verdicts = await meet(row, featuresOf(row))
    }, MEETING_MS)

    for (const feature of featuresOf(row))
      test(`${feature}: ${titleOf(row.cells[feature])}`, () =>
        expect(verdicts.get(feature), verdicts.get(feature)?.[0]).toEqual([]))
  })
