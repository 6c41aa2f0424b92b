/** Questions about keys and streams. */

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { connect, defaultPartitioner } from '@millrace/client'
import { tokenOf } from '../base/identities.ts'
import type { Question } from '../base/parts.ts'
import { named, topicOf } from '../base/records.ts'
import { until } from '../base/stage.ts'
import { codeOf, newTopic } from './tools.ts'

export const topicsWithKeysRefusePartitions: Question = async stage => {
  await newTopic(stage, 'keyed', { keys: true })
  await newTopic(stage, 'keyed-latest', { keys: true, keep: 'latest' })
  return {
    async after() {
      for (const name of ['keyed', 'keyed-latest'])
        assert.equal(await codeOf(stage.client.topics.alter(name, { partitions: 3 })), 'INVALID_ARGUMENT', name)
    },
  }
}

export const conditionSeesOtherPartitions: Question = async stage => {
  const topic = await newTopic(stage, 'elsewhere', { keys: true, partitions: 2 })
  await topic.append({ key: 'k', partition: 1 - defaultPartitioner(Buffer.from('k'), 2), value: named('first') })
  return {
    async during() {
      const value = named('second')
      assert.equal(await codeOf(topic.append({ key: 'k', value, expect: { after: undefined } })), 'EXPECTATION_FAILED')
      assert.notEqual(
        await codeOf(stage.http(1, '/v1/topics/elsewhere/records?key=k&expect=none', { json: value })),
        'ok',
      )
    },
  }
}

/** The event damages the oldest record, and the index is built afterwards. */
export const newerKeysAreFound: Question = async stage => {
  const topic = await newTopic(stage, 'indexed-later')
  await topic.append({ key: 'damaged', value: named('damaged') })
  // A large record bypasses the journal, whose checkpoint would put all three into the damaged round.
  await topic.append({ key: 'between', value: named('between', randomBytes(100_000).toString('hex')) })
  await topic.append({ key: 'newer', value: named('newer') })
  return {
    async after() {
      await stage.client.topics.alter('indexed-later', { keys: true })
      const lookUp = () => codeOf(stage.http(1, '/v1/topics/indexed-later/latest?key=newer'))
      await until('the index', async () => (await lookUp()) === 'RANGE_DAMAGED')
      await stage.millrace('cluster', 'lost-range', 'indexed-later', '0', '--accept-data-loss')
      await until('the index without the lost record', async () => (await lookUp()) === 'ok')
    },
  }
}

export const oldWriterIsRefused: Question = async stage => {
  await newTopic(stage, 'answers', { keys: true })
  const answer = () => topicOf(stage.connect(), 'answers').stream('answer')
  const [oldWriter, newWriter] = [answer(), answer()]
  await oldWriter.append(named('old'))
  return {
    async after() {
      await answer().delete()
      await newWriter.append(named('new'))
      assert.notEqual(await codeOf(oldWriter.close()), 'ok', 'the old writer has closed the new stream')
    },
  }
}

export const closedStreamRefusesHttp: Question = async stage => {
  await (await newTopic(stage, 'ended', { keys: true })).stream('chat').close(named('last'))
  return {
    async during() {
      const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '"late"' }
      assert.equal((await stage.cluster.fetch('/v1/streams/ended/chat', request)).status, 409)
    },
  }
}

/** Other errors pass when the restarted node has found the leaders. */
function untilRefused(call: () => Promise<unknown>): Promise<unknown> {
  return until('the refusal', () => assert.rejects(call, { code: 'UNSUPPORTED', message: /upgrade/ }).then(() => true))
}

/** The first node runs this version, and the others an earlier one. */
export const erasingWaitsForTheUpgrade: Question = async stage => {
  await newTopic(stage, 'erased-later', { keys: true })
  return {
    async during() {
      await untilRefused(() => stage.http(1, '/v1/topics/erased-later/erase?key=k', { method: 'POST' }))
      await using client = connect(stage.cluster.urls[2]!, stage.cluster.access)
      await untilRefused(() => topicOf(client, 'erased-later').erase('k'))
    },
  }
}

export const compactionWaitsForTheUpgrade: Question = async stage => {
  await newTopic(stage, 'compacted-later', { keys: true })
  const compact = () => stage.client.topics.alter('compacted-later', { keep: 'latest' })
  return { during: async () => void (await untilRefused(compact)) }
}

export const erasingNeedsItsPermission: Question = async stage => ({
  async during() {
    const request = { method: 'POST', token: tokenOf('shop') }
    assert.equal(await codeOf(stage.http(1, '/v1/topics/guarded/erase?key=k', request)), 'PERMISSION_DENIED')
  },
})

export const erasingGoesOn: Question = async stage => {
  const topic = await newTopic(stage, 'erased-when-full', { keys: true })
  await topic.append({ key: 'k', value: named('erased') })
  return {
    async during() {
      await until('the erasure', () => topic.erase('k').then(() => true))
      assert.equal((await topic.latest('k'))?.isTombstone, true)
    },
  }
}
