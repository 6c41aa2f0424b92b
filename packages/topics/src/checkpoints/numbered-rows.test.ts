import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { NumberedRows, RowState } from './numbered-rows.ts'
import type { StateEntry } from './state-store.ts'

const KIND = 1
const CONTENT_BYTES = 8

function contentOf(value: number): Buffer {
  const content = Buffer.alloc(CONTENT_BYTES)
  content.writeDoubleLE(value)
  return content
}

function rowsOf(rows: NumberedRows): readonly (readonly [number, number, RowState])[] {
  const found: [number, number, RowState][] = []
  rows.each((number, content, state) => found.push([number, content.readDoubleLE(0), state]))
  return found
}

/** A checkpoint that is written in parts. */
class Checkpoint {
  readonly #entries = new Map<string, StateEntry>()

  write(rows: NumberedRows): void {
    const { puts, deletes } = rows.takeChanges()
    for (const entry of puts) this.#entries.set(Buffer.from(entry.key).toString('hex'), entry)
    for (const key of deletes) this.#entries.delete(Buffer.from(key).toString('hex'))
  }

  get entries(): readonly StateEntry[] {
    return [...this.#entries.values()]
  }
}

const action = fc.oneof(
  { weight: 3, arbitrary: fc.record({ type: fc.constant('add'), count: fc.integer({ min: 1, max: 300 }) }) },
  {
    weight: 5,
    arbitrary: fc.record({
      type: fc.constant('change'),
      first: fc.double({ min: 0, max: 1, noNaN: true }),
      share: fc.double({ min: 0, max: 1, noNaN: true }),
      state: fc.constantFrom(...Object.values(RowState)),
    }),
  },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('restart') }) },
)

test('rows are what was written, and so is a checkpoint of them in parts', { tags: ['slow'] }, async () => {
  await fc.assert(
    fc.property(fc.array(action, { maxLength: 40 }), actions => {
      let rows = new NumberedRows(KIND, CONTENT_BYTES)
      const checkpoint = new Checkpoint()
      const model = new Map<number, [number, number, RowState]>()
      for (const step of actions) {
        if ('count' in step)
          for (let i = 0; i < step.count; i++) {
            const number = rows.add(contentOf(rows.lastNumber * 3), RowState.waiting)
            model.set(number, [number, (number - 1) * 3, RowState.waiting])
          }
        else if ('state' in step) {
          const numbers = [...model.keys()]
          const first = Math.floor(step.first * numbers.length)
          for (const number of numbers.slice(first, first + Math.ceil(step.share * numbers.length))) {
            rows.setState(number, step.state)
            if (step.state === RowState.gone) model.delete(number)
            else model.get(number)![2] = step.state
          }
        } else {
          checkpoint.write(rows)
          rows = new NumberedRows(KIND, CONTENT_BYTES, checkpoint.entries, rows.lastNumber)
        }
        expect(rows.size).toBe(model.size)
        expect(rowsOf(rows)).toEqual([...model.values()])
      }
      checkpoint.write(rows)
      const sorted = (entries: readonly StateEntry[]): readonly string[] =>
        entries.map(({ key, value }) => Buffer.concat([key, value]).toString('hex')).toSorted()
      expect(sorted(checkpoint.entries)).toEqual(sorted(rows.entries()))
      expect(rows.after(0, 7)).toEqual([...model.keys()].slice(0, 7))
    }),
    { numRuns: 60 },
  )
})
