import { sampleVariants, testSeed } from '@millrace/log-store/testing'
import { describe, expect, it } from 'vitest'
import { detect } from '../../mutants/planting/detect.ts'
import { DISTURBANCES } from '../../replication/linearizability/disturbances.ts'
import { NODES } from '../../replication/linearizability/kv-processes.ts'
import { KeyValueRun } from '../../replication/linearizability/kv-run.ts'
import { KEY_VALUE_DEFECTS } from '../../replication/linearizability/planted-defects.ts'
import { seededRandom, shuffled } from '../../replication/linearizability/random-history.ts'

/** Decides the operations of the clients and the order of the disturbances, but not their timing. */
const SEED = testSeed()
/** Most disturbances until a defect must be found, since a single one does not always show it. */
const TRIES_MAX = 5

function print(text: string): void {
  process.stdout.write(`${text}\n`)
}

describe('examples/kv', () => {
  it('the history of its clients is linearizable under kills, stops and partitions', async () => {
    print(`TEST_SEED=${SEED}`)
    await using run = await KeyValueRun.start(SEED)
    await run.progress()
    for (const [name, disturb] of shuffled(Object.entries(DISTURBANCES), seededRandom(SEED))) {
      print(`  ${name}`)
      await disturb(run)
    }
    const last = await run.lastReads()
    expect(last).toHaveLength(12)
    run.clients.check()

    const { history, reads } = run.clients
    const verdict = run.check()
    expect(verdict.type, `TEST_SEED=${SEED}: ${'message' in verdict && verdict.message}`).toBe('linearizable')

    for (const id of NODES) expect(reads.get(`index ${id}`), `reads of node ${id}`).toBeGreaterThan(20)
    const leaders = NODES.filter(id => (reads.get(`lease ${id}`) ?? 0) > 0)
    expect(leaders.length, 'nodes that read under a lease').toBeGreaterThan(1)
    const unknown = history.filter(({ returnedAt }) => returnedAt === undefined).length
    const refused = history.filter(({ action }) => action.type === 'cas' && !action.done).length
    print(`  ${history.length} operations, ${unknown} of unknown outcome, ${refused} refused by a condition`)
    expect(history.length).toBeGreaterThan(500)
    expect(unknown).toBeGreaterThan(0)
    expect(refused).toBeGreaterThan(0)
  })

  for (const defect of sampleVariants(KEY_VALUE_DEFECTS)) {
    // Concurrent, since these tests mostly wait for elections.
    it.concurrent(`the check finds: ${defect.name}`, async () => {
      print(`TEST_SEED=${SEED}`)
      const finding = await detect(defect, async env => {
        await using run = await KeyValueRun.start(SEED, env)
        await run.progress(10)
        for (let tries = 1; run.check().type !== 'violation' && tries <= TRIES_MAX; tries++) {
          await DISTURBANCES[defect.shownBy](run)
        }
        const verdict = run.check()
        return verdict.type === 'violation' ? verdict.message : undefined
      })
      print(`  ${defect.name}: ${finding}`)
    })
  }
})
