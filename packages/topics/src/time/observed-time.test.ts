/** However the clock is changed and the node restarted, records never look older than they are. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { ObservedTime } from './observed-time.ts'

const DAY_MS = 86_400_000
/** A clock may be changed this far without being noticed. */
const STEP_MS = 5_000

const step = fc.record({
  kind: fc.constantFrom('pass', 'pass', 'set', 'suspend', 'restart'),
  ms: fc.integer({ min: 1, max: 20 * DAY_MS }),
  back: fc.boolean(),
})

test('ages are never above the time that has really passed', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), steps => {
      // The true time starts at 0, and the uptime at 0 with each restart.
      let [trueMs, uptimeMs, offMs] = [0, 0, 1_700_000_000_000]
      let time = new ObservedTime(offMs, 0)
      const records: { readonly cameMs: number; readonly timestamp: number }[] = []
      for (const [at, { kind, ms, back }] of steps.entries()) {
        if (kind === 'set') offMs += back ? -ms : ms
        else trueMs += ms
        if (kind === 'restart') {
          uptimeMs = 0
          time = new ObservedTime(trueMs + offMs, 0, time.saved)
        } else if (kind !== 'set') {
          uptimeMs += ms
        }
        const wallMs = trueMs + offMs
        time.pass(wallMs, uptimeMs, false)
        for (const { cameMs, timestamp } of records) {
          expect(time.ageMs(timestamp, wallMs)).toBeLessThanOrEqual(trueMs - cameMs + STEP_MS * (at + 1))
        }
        records.push({ cameMs: trueMs, timestamp: wallMs })
      }
    }),
    { numRuns: 1_000 },
  )
})
