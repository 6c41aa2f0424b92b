/** The table on real processes: one cluster for each row, and one test for each cell and question. `TEST_ALL=1` runs all rows. */
import { beforeAll, describe, expect, test } from 'vitest'
import { isExhaustive } from '../../../packages/log-store/src/testing/sample.ts'
import { type Cell, cellOf } from '../table/cells.ts'
import { meet, type Verdicts } from '../table/meeting.ts'
import { programsIn, TABLE } from '../table/table.ts'

/** Several waits may use up their limits before a meeting can say what is wrong. */
const MEETING_MS = 420_000

function titleOf({ cannotOccur }: Cell): string {
  return cannotOccur === undefined ? 'runs' : `cannot occur: ${cannotOccur}`
}

const ROWS = Object.entries(TABLE).filter(([, { runsIn }]) =>
  runsIn === undefined ? isExhaustive() : runsIn !== 'simulation',
)

for (const [name, row] of ROWS)
  describe.runIf(row.lacks === undefined)(row.lacks === undefined ? name : `${name} (needs ${row.lacks})`, () => {
    let verdicts: Verdicts
    beforeAll(async () => {
      verdicts = await meet(row, programsIn(row))
    }, MEETING_MS)

    const questions = (row.asks ?? []).map(question => question.name)
    const expectNoViolation = (name: string) => expect(verdicts.get(name), verdicts.get(name)?.[0]).toEqual([])

    test('the event ends', () => expect(verdicts.size).toBe(programsIn(row).length + questions.length))

    for (const program of programsIn(row))
      test(`${program}: ${titleOf(cellOf(row, program))}`, () => expectNoViolation(program))

    for (const question of questions) test(`asks: ${question}`, () => expectNoViolation(question))
  })
