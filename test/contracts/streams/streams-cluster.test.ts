// @module-tag slow
/** Streams in the SDK against three nodes, whose leader is killed. */
import { connect, json } from '@millrace/client'
import { expect, test } from 'vitest'
import { startCluster } from '../../../packages/testkit/src/index.ts'
import '../../end-to-end/base/without-turbofan.mjs'

const STREAMS = 5

test('a client that was given the leader alone loses nothing and repeats nothing when that is killed', async () => {
  await using cluster = await startCluster({ secure: false })
  await using admin = cluster.connect()
  await admin.topics.create('chats', { partitions: 1, replication: 3, keys: true })
  const [leader] = await cluster.leaders('chats')
  await using client = connect(cluster.urls[leader! - 1]!, { appendTimeoutMs: 60_000 })
  const chats = client.topic('chats', { value: json<number>() })
  let isOver = false
  const sessions = Array.from({ length: STREAMS }, (_, i) => {
    const chat = chats.stream(`chat/${i}`)
    const sent: number[] = []
    const seen: number[] = []
    const write = async (): Promise<void> => {
      while (!isOver) await Promise.all([1, 2, 3].map(() => chats.stream(chat.name).append(sent.push(sent.length) - 1)))
      await chat.close()
    }
    const read = async (): Promise<void> => {
      for await (const { value } of chat.read({ live: true })) seen.push(value)
    }
    return { sent, seen, done: Promise.all([read(), write()]) }
  })
  const done = Promise.all(sessions.map(session => session.done))
  const progress = async (): Promise<void> => {
    const goals = sessions.map(({ sent }) => sent.length + 60)
    const isReached = () => sessions.every(({ seen }, i) => seen.length > goals[i]!)
    await Promise.race([done, expect.poll(isReached, { timeout: 60_000 }).toBe(true)])
  }
  await progress()
  await cluster.nodes[leader! - 1]!.crash()
  await progress()
  isOver = true
  await done
  for (const { sent, seen } of sessions) expect(seen).toEqual(sent)
})
