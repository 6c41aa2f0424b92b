/** Streams while leaders are killed. `pnpm chaos:streams` does the same with 200 sessions, and for longer. */
import { expect, it } from 'vitest'
import { testSeed } from '../../packages/log-store/src/testing/sample.ts'
import { runSessions } from '../streams/chaos/run-sessions.ts'

it('two tabs of each session see every chunk once and in order', async () => {
  const load = { sessions: 20, chunksPerSecond: 10, seed: testSeed() }
  const { violations } = await runSessions({ ...load, until: { kills: 3 }, calmMsMax: 0 })
  expect(violations).toEqual([])
})
