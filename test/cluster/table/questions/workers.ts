/** Questions about what operators and erasures do to running workers. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { CANCEL_LOCK_MS } from '../../../../packages/topics/src/features/groups/tables/consumer-limits.ts'
import type { Question } from '../base/parts.ts'
import { named, readNames, topicOf } from '../base/records.ts'
import { until } from '../base/stage.ts'
import { newTopic } from './tools.ts'

/** Several times what a hand-out takes. */
const QUIET_MS = 1_000

/** The job of an erased key is cancelled while its group is paused, and the tombstone comes after the pause. */
export const pausedGroupGetsTheTombstone: Question = async stage => {
  const topic = await newTopic(stage, 'paused', { keys: true })
  await stage.client.groups.ensure('paused', 'copies')
  await stage.client.groups.pause('paused', 'copies')
  const got: string[] = []
  topic.consume({ group: 'copies' }).run(record => void got.push(record.isTombstone ? 'tombstone' : record.value.name))
  await topic.append({ key: 'k', value: named('erased') })
  return {
    during: async () => void (await topic.erase('k', { now: true })),
    async after() {
      assert.deepEqual(got, [])
      await stage.client.groups.resume('paused', 'copies')
      await until('the tombstone', () => got.length > 0)
      assert.deepEqual(got, ['tombstone'])
    },
  }
}

/** The client is closed while the handlers have not written yet. Each writes once, and no job comes again. */
export const closeWaitsForHandlers: Question = async stage => {
  const names = ['a', 'b', 'c']
  await (await newTopic(stage, 'deployed')).appendMany(names.map(name => ({ key: name, value: named(name) })))
  await newTopic(stage, 'written')
  return {
    async during() {
      const client = stage.connect()
      let begun = 0
      topicOf(client, 'deployed')
        .consume({ group: 'writers', concurrency: names.length })
        .run(async ({ value }) => {
          begun++
          await sleep(QUIET_MS)
          await topicOf(client, 'written').append({ value })
        })
      await until('the handlers', () => begun === names.length)
      await client.close()
      assert.deepEqual((await readNames(stage.client, 'written')).toSorted(), names)
      assert.equal((await stage.client.groups.describe('deployed', 'writers')).partitions[0]!.unsettled, 0)
    },
  }
}

/**
 * A handler copies its row into a table, long after the row's erasure. The tombstone must wait for it, in an ordered group and
 * in one with a limit for each key, and must have the higher fence.
 */
export const erasedRowStaysErased: Question = async stage => {
  const topic = await newTopic(stage, 'profiles', { keys: true })
  await topic.append({ key: 'k', value: named('profile') })
  const mayWrite = Promise.withResolvers<void>()
  const tables = ([{ order: 'key' }, { order: 'none', keyConcurrency: 1 }] as const).map(options => {
    const table = { isBegun: false, writes: [] as { isTombstone: boolean; fence: number }[] }
    topic.consume({ group: options.order, concurrency: 2, ...options }).run(async ({ isTombstone }, { fence }) => {
      table.isBegun = true
      if (!isTombstone) await mayWrite.promise
      table.writes.push({ isTombstone, fence })
    })
    return table
  })
  let lockEndMs = 0
  return {
    async during() {
      await until('the handlers', () => tables.every(({ isBegun }) => isBegun))
      lockEndMs = Date.now() + CANCEL_LOCK_MS
      await topic.erase('k', { now: true })
      // A new leader then cannot read the record's key from the log.
      await until('the purge', async () => (await topic.erasure('k')).state === 'done')
    },
    async after() {
      await sleep(QUIET_MS)
      mayWrite.resolve()
      const isLocked = Date.now() < lockEndMs
      for (const { writes } of tables) {
        await until('the tombstone', () => writes.length >= 2)
        // After an outage that outlasts the lock, only the fence orders the writes.
        const ordered = isLocked ? writes : writes.toSorted((a, b) => a.fence - b.fence)
        assert.deepEqual(
          ordered.map(({ isTombstone }) => isTombstone),
          [false, true],
        )
        assert.ok(ordered[0]!.fence < ordered[1]!.fence, 'the tombstone has no higher fence')
      }
    },
  }
}

/** The last record of a waiting flow has the erased key, so it must never come. */
export const erasureCancelsAWaitingFlow: Question = async stage => {
  const [letters, steps] = [await newTopic(stage, 'letters', { keys: true }), await newTopic(stage, 'letter-steps')]
  const after = { group: 'writing', done: 1 }
  const partOf = await letters.schedule({ id: 'letter', key: 'k', value: named('letter'), after })
  await steps.append({ value: named('step'), partOf })
  return {
    during: async () => void (await letters.erase('k')),
    async after() {
      steps.consume({ group: 'writing' }).run(() => undefined)
      await stage.untilSettled('letter-steps', 'writing')
      await sleep(QUIET_MS)
      assert.deepEqual(await readNames(stage.client, 'letters'), [])
    },
  }
}
