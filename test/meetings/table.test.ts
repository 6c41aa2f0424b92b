/** One cluster for each row of the table, and one test for each cell. `-t 'backup'` runs one row. */
import { beforeAll, describe, expect, test } from 'vitest'
import { type Cell, FEATURE_NAMES } from './cells.ts'
import { meet, type Verdicts } from './meeting.ts'
import { TABLE } from './table.ts'

/** Several waits may use up their limits before a meeting can say what is wrong. */
const MEETING_MS = 420_000

function titleOf({ cannotOccur, asks }: Cell): string {
  if (cannotOccur !== undefined) return `cannot occur: ${cannotOccur}`
  return asks === undefined ? 'runs' : `runs, and ${asks.name}`
}

for (const [name, row] of Object.entries(TABLE))
  describe.runIf(row.lacks === undefined)(row.lacks === undefined ? name : `${name} (needs ${row.lacks})`, () => {
    let verdicts: Verdicts
    beforeAll(async () => {
      verdicts = await meet(row)
    }, MEETING_MS)

    for (const feature of FEATURE_NAMES)
      test(`${feature}: ${titleOf(row.cells[feature])}`, () =>
        expect(verdicts.get(feature), verdicts.get(feature)?.[0]).toEqual([]))
  })
