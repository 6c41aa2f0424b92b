import { positionAfter } from '@millrace/log-store'
import { encodeLostRange } from '@millrace/raft-node'
import { FrameKind } from '@millrace/record'
import { describe, expect, test, vi } from 'vitest'
import { TOPIC_LIMITS } from '../../base/topic-limits.ts'
import { bytesOf, KeyedPartition, keyed } from '../../testing/keyed-partition.ts'
import { batch } from '../../testing/partition-fixture.ts'
import { useSmallKeyTables } from '../../testing/small-keys.ts'
import { KeyIndex } from './key-index.ts'

/** `a` is at 0, 3, 6 and so on up to 27. */
async function withTenBatches() {
  const at = await KeyedPartition.create()
  await at.stored(...Array.from({ length: 10 }, (_, i) => `a k${i} -`))
  return at
}

const ALL_OF_A = [0, 3, 6, 9, 12, 15, 18, 21, 24, 27]

test.each([32, 1])('finds the records of a key in memory and in tables, with hashes of %i bits', async keyHashBits => {
  useSmallKeyTables({ keyHashBits })
  const at = await withTenBatches()
  expect((await at.store.list(5)).size).toBeGreaterThan(1)
  expect([await at.history('a'), await at.history('a', 13), await at.history('k1')]).toEqual([
    ALL_OF_A,
    ALL_OF_A.slice(5),
    [4],
  ])
  expect([await at.latest('a'), await at.latest('k0'), await at.latest('b')]).toEqual([27, 1, undefined])
})

test('an empty key is a key, and records that cannot be opened have none', async () => {
  const at = await KeyedPartition.create()
  await at.stored('- ', batch('xy'), 'a')
  expect([await at.history(''), await at.history('a')]).toEqual([[1], [4]])
})

test('readers do not see what the leader has only accepted', async () => {
  const at = await KeyedPartition.create()
  at.append(keyed('a'), keyed('b', { conditions: [{ record: 0, count: 1, after: -1 }] }))
  expect([await at.latest('a'), await at.history('a')]).toEqual([undefined, []])
})

test('records below the log start are gone', async () => {
  useSmallKeyTables()
  const at = await withTenBatches()
  at.group.autoCommit = true
  await at.replica.core.startLogAt(25)
  expect([await at.latest('k7'), await at.latest('k8'), await at.history('a')]).toEqual([undefined, 25, [27]])
  await expect(at.history('a', 24)).rejects.toMatchObject({ code: 'OFFSET_OUT_OF_RANGE' })
  await at.replica.core.trimLog()
  await at.pass(0)
  expect([...(await at.store.list(5)).keys()]).toEqual(['24-30.keys'])
})

test('a reader is woken by a record of its key, or by a change of the leader, and by nothing else', async () => {
  const at = await KeyedPartition.create()
  const woken: string[] = []
  const waits = ['a', 'b', 'c'].map(key => at.replica.keys.wait(bytesOf(key), () => woken.push(key)))
  waits[2]!.cancel()
  await at.stored('a c d')
  expect([woken, waits[0]!.isOver, waits[1]!.isOver]).toEqual([['a'], true, false])
  at.group.stepDown('replaced')
  await at.pass(0)
  expect(woken).toEqual(['a', 'b'])
})

test('the index can be turned off, which removes its tables, and on again', async () => {
  useSmallKeyTables()
  const at = await withTenBatches()
  at.replica.keyIndex.want(false)
  const message = expect.stringContaining('millrace topics alter orders --keys')
  await expect(at.latest('a')).rejects.toMatchObject({ code: 'UNSUPPORTED', message })
  await at.stored('a')
  expect((await at.store.list(5)).size).toBe(0)
  at.replica.keyIndex.want(true)
  expect(await at.history('a')).toEqual([...ALL_OF_A, 30])
})

/** About 200 KB. */
const LARGE = Array.from({ length: 100 }, (_, i) => String(i).padEnd(1_000, 'x')).join(' ')

test.each([
  ['a record', keyed('b')],
  ['more than a step reads', keyed(`${LARGE} ${LARGE}`)],
])('an index that is built catches up, although each turn brings %s', async (_, load) => {
  const at = await KeyedPartition.create()
  at.replica.keyIndex.want(false)
  await at.stored('a', LARGE, LARGE, LARGE)
  at.replica.keyIndex.want(true)
  let found: number | undefined
  const latest = at.replica.keys.latest(bytesOf('a')).then(record => (found = record?.offset))
  const passing = at.pass(0)
  for (let turn = 0; turn < 20 && found === undefined; turn++) {
    at.append(load)
    at.group.commit()
    await new Promise(resolve => setImmediate(resolve))
  }
  expect(found).toBe(0)
  await Promise.all([latest, passing])
  expect(await at.latest('99'.padEnd(1_000, 'x'))).toBe(load.count === 1 ? 300 : at.replica.core.highWatermark - 1)
})

describe('a start', () => {
  test.each([true, false])('reads only what the tables lack; closed before: %s', async isClean => {
    useSmallKeyTables()
    const at = await withTenBatches()
    await at.stored('a')
    const read = vi.spyOn(at.group.log, 'readCached')
    await at.restart(isClean)
    expect(await at.history('a')).toEqual([...ALL_OF_A, 30])
    expect(read).toHaveBeenCalledTimes(isClean ? 0 : 1)
  })

  test('does not take the tables of another history', async () => {
    const [at, other] = [await KeyedPartition.create(), await KeyedPartition.create()]
    await at.stored('a b')
    await other.stored('b a')
    await other.group.machine.close()
    const table = await other.store.read(5, '0-2.keys', 0, (await other.store.list(5)).get('0-2.keys')!)
    await at.store.write(5, '0-2.keys', ReadableStream.from([table]))
    await at.restart(false)
    expect(await at.latest('a')).toBe(0)
  })
})

describe('trouble', () => {
  test('with a table that is gone, the call fails once, and the index is built again', async () => {
    useSmallKeyTables()
    const at = await withTenBatches()
    await at.store.drop(5)
    await expect(at.latest('k0')).rejects.toMatchObject({ code: 'REPLICA_BEHIND' })
    expect([await at.latest('k0'), at.warnings]).toEqual([1, [expect.stringContaining('built again from the log')]])
  })

  test('what cannot be written stays in memory, and is written later', async () => {
    useSmallKeyTables()
    const at = await KeyedPartition.create()
    vi.spyOn(at.store, 'write').mockRejectedValueOnce(new Error('no space left'))
    await at.stored('a b c d', 'a b c d')
    expect([await at.history('a'), at.warnings]).toEqual([[0, 4], [expect.stringContaining('no space left')]])
    await at.pass(5_000)
    await at.stored('a', 'a')
    expect([await at.history('a'), [...(await at.store.list(5)).keys()]]).toEqual([[0, 4, 8, 9], ['0-10.keys']])
  })

  test('damaged entries without records do not stop the building', async () => {
    const at = await KeyedPartition.create()
    await at.stored('a')
    const { index } = at.group.append({ kind: FrameKind.noop }).header
    at.group.commitFrames(1)
    await at.stored('a')
    // So many that the replica has forgotten where the second record begins.
    for (let i = 0; i < TOPIC_LIMITS.readCursorsMax; i++) at.replica.machine.recordStarts.remember(100 + i, 100 + i)
    at.logStore.damage(5, index, index)
    at.replica.keyIndex.want(false)
    at.replica.keyIndex.want(true)
    await at.pass(0)
    expect([await at.latest('a', 1_000), at.warnings]).toEqual([1, []])
  })

  test('a table that cannot be read after it was written costs no rebuild', async () => {
    useSmallKeyTables()
    const at = await KeyedPartition.create()
    vi.spyOn(at.store, 'read').mockRejectedValueOnce(new Error('bad sector'))
    await at.stored('a b c d')
    expect([await at.latest('a'), at.warnings]).toEqual([0, [expect.stringMatching(/bad sector.*trying again$/)]])
  })

  test('a build that takes long says how far it is', async () => {
    const at = await withTenBatches()
    const listed = Promise.withResolvers<Map<string, number>>()
    vi.spyOn(at.store, 'list').mockReturnValueOnce(listed.promise)
    await at.restart(false)
    const message = expect.stringContaining('is being built, and has reached offset 0 of 30')
    await expect(at.latest('a', 10_000)).rejects.toMatchObject({ code: 'REPLICA_BEHIND', message })
    listed.resolve(new Map())
    expect([await at.latest('a'), at.warnings]).toEqual([27, [message]])
  })

  test('damaged records stop the building, until their loss is accepted', async () => {
    const at = await withTenBatches()
    at.replica.keyIndex.want(false)
    at.logStore.damage(5, 4, 4)
    at.replica.keyIndex.want(true)
    const details = { firstOffset: 3, nextOffset: 6 }
    await at.pass(0)
    await expect(at.latest('a', 1_000)).rejects.toMatchObject({ code: 'RANGE_DAMAGED', details })
    const giveUp = (index: number) => {
      at.group.append({
        kind: FrameKind.lostRange,
        payload: encodeLostRange({ first: index, last: index, nextOffset: 0 }),
      })
      at.group.commitFrames(1)
    }
    giveUp(5)
    await at.pass(0)
    await expect(at.latest('a', 1_000)).rejects.toMatchObject({ code: 'RANGE_DAMAGED', details })
    giveUp(4)
    expect([await at.latest('k1'), await at.history('a')]).toEqual([undefined, ALL_OF_A.toSpliced(1, 1)])
    await at.group.log.patch([at.group.committed[2]!])
    expect(await at.latest('k1')).toBe(4)
  })

  test('the building waits for the repair of a hole that extends beyond the abandoned records', async () => {
    const at = await withTenBatches()
    at.replica.keyIndex.want(false)
    at.logStore.damage(5, 4, 5)
    at.group.append({ kind: FrameKind.lostRange, payload: encodeLostRange({ first: 5, last: 5, nextOffset: 9 }) })
    at.group.commitFrames(1)
    at.replica.keyIndex.want(true)
    await at.pass(0)
    await expect(at.latest('k1', 1_000)).rejects.toMatchObject({ code: 'RANGE_DAMAGED' })
    const { log, committed } = at.group
    await log.patch([committed[2]!], positionAfter(committed[2]!))
    await at.pass(60_000)
    expect(await at.latest('k1')).toBe(4)
  })

  test('a partial repair of abandoned records adds them to the index', async () => {
    const at = await withTenBatches()
    at.replica.keyIndex.want(false)
    at.logStore.damage(5, 4, 5)
    at.group.append({ kind: FrameKind.lostRange, payload: encodeLostRange({ first: 4, last: 5, nextOffset: 9 }) })
    at.group.commitFrames(1)
    at.replica.keyIndex.want(true)
    expect(await at.latest('k1')).toBeUndefined()
    const { log, committed } = at.group
    await log.patch([committed[2]!], positionAfter(committed[2]!))
    expect(await at.latest('k1')).toBe(4)
  })
})

test('the search for a stream asks the index once for each ordinary batch of its key', async () => {
  const at = await KeyedPartition.create()
  await at.stored('a a a a a a', 'a a a a a a')
  using newest = vi.spyOn(KeyIndex.prototype, 'newest')
  const answer = at.replica.streams.run('a', { type: 'describe' })
  await Promise.all([expect(answer).rejects.toMatchObject({ code: 'UNKNOWN_STREAM' }), at.pass(0)])
  expect(newest).toHaveBeenCalledTimes(3)
})

test('the build of a large index pauses while the disk is at its reserve', async () => {
  useSmallKeyTables()
  const at = await KeyedPartition.create()
  at.replica.keyIndex.want(false)
  await at.stored(...Array.from({ length: 30 }, () => `a b ${'c'.repeat(30_000)}`))
  at.hasSpace = false
  at.replica.keyIndex.want(true)
  await at.pass(1_000)
  await expect(at.latest('a', 1_000)).rejects.toThrow('the disk is at its reserve')
  at.hasSpace = true
  await at.pass(1_000)
  expect(await at.latest('a')).toBe(87)
})
