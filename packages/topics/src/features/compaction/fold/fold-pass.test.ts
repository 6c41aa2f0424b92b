import { LogDamaged, positionAfter } from '@millrace/log-store'
import {
  encodeRecordSet,
  type Frame,
  FrameCodec,
  FrameRecords,
  kafkaCompressionOf,
  RecordSetBuilder,
  recordInputs,
  withKafkaCompression,
} from '@millrace/record'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { foldAgain, foldFrames, framesOf } from '../../../testing/folds.ts'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import { DamagedRange, FileReader } from '../files/file-reader.ts'
import { fileName, type Manifest } from '../files/manifest.ts'

const bytes = (text: string) => new TextEncoder().encode(text)

function offsetsIn({ frames }: { frames: readonly Frame[] }) {
  return frames
    .map(frame => new FrameRecords(frame))
    .flatMap(records => Array.from({ length: records.count }, (_, i) => records.offset(i)))
}

test('a kept record has all its parts, and stays compressed', async () => {
  const record = {
    key: bytes(''),
    value: bytes('x'.repeat(500)),
    headers: [
      { name: 'a', value: bytes('1') },
      { name: 'a', value: bytes(''), isNull: true as const },
    ],
    contentType: 'text/plain',
    createTime: 1_700_000_000_000,
    scheduledFor: 7,
    partOf: { topic: 'last', id: 'flow' },
  }
  const set = encodeRecordSet([record, record], { codec: 'zstd' })
  const { frames } = await foldFrames(framesOf([['old=1'], { ...set, bytes: withKafkaCompression(set.bytes, 3) }]))
  const kept = new FrameRecords(frames[0]!)
  expect([kept.count, kept.offset(1), kept.timestamp(0), kept.timestamp(1)]).toEqual([2, 2, 1_000, 2_000])
  expect(encodeRecordSet(recordInputs(kept.setBytes).slice(1))).toEqual(encodeRecordSet([record]))
  expect([kept.set.codec, kafkaCompressionOf(kept.setBytes)]).toEqual([FrameCodec.zstd, 3])
})

test('a kept record has its id after each fold, and the id of a removed one is gone', async () => {
  const set = encodeRecordSet(
    ['ann', 'bob', 'cy'].map(key => ({ key: bytes(key), id: `id-${key}`, value: '', createTime: 1 })),
  )
  const log = framesOf([set, { erase: 'ann' }, ['cy=2']])
  const idsIn = ({ frames }: { frames: readonly Frame[] }) =>
    Buffer.concat(frames.map(frame => frame.bytes))
      .toString('latin1')
      .match(/id-(ann|bob|cy)/g)
  const purged = await foldFrames(log.slice(0, 2), { latestBelow: 0 })
  expect(idsIn(purged)).toEqual(['id-bob', 'id-cy'])
  expect(idsIn(await foldAgain(purged, log.slice(2)))).toEqual(['id-bob'])
})

test('the files do not depend on how many folds have led to them', async () => {
  const log = framesOf([['a=1', 'b=1', 'c=1'], ['a=2', 'b'], ['c=2']])
  const first = await foldFrames(log.slice(0, 2))
  const second = await foldAgain(first, log.slice(2), { tombstonesBelow: 5 })
  expect([offsetsIn(first), offsetsIn(second)]).toEqual([
    [2, 3, 4],
    [3, 5],
  ])
  expect(second.manifest).toEqual((await foldFrames(log, { tombstonesBelow: 5 })).manifest)
})

describe('with many small files', () => {
  const limits = { ...COMPACTION_LIMITS }
  beforeAll(() => void Object.assign(COMPACTION_LIMITS, { frameBytes: 300, fileBytes: 1_000, runBytesMin: 1 }))
  afterAll(() => void Object.assign(COMPACTION_LIMITS, limits))
  const changesOf = (keys: number[]) => keys.map(key => [`${key}=${'x'.repeat(50 + key)}`])
  const keys = Array.from({ length: 100 }, (_, key) => key)
  const log = framesOf(changesOf([...keys, ...keys.filter(key => key % 3 === 0), ...keys.filter(key => key % 7 === 0)]))

  test('a fold frees its old files as it goes, and names the log that the others now need', async () => {
    const first = await foldFrames(log.slice(0, 100))
    const installed: Manifest[] = []
    await foldAgain(first, log.slice(100), {}, { install: async manifest => void installed.push(manifest) })
    const oldFilesIn = ({ files }: Manifest) => files.filter(file => first.manifest.files.includes(file)).length
    expect(installed.map(oldFilesIn)).toEqual([21, 17, 13, 9, 6, 3])
    for (const manifest of installed) expect(manifest).toMatchObject({ end: 100, successorsBelow: log.length })
  })

  test('a lease that begins during a run prevents its install, and changes no file', async () => {
    const stream = new RecordSetBuilder()
    stream.addToStream({ key: bytes('chat'), value: 'hello', createTime: 1 }, bytes('state'))
    const withStream = framesOf([['chat'], stream.build(), ...changesOf([...keys, 1])])
    const rule = { tombstonesBelow: 1 }
    let isLeased = false
    const folded = await foldAgain(await foldFrames(withStream.slice(0, -1)), withStream, rule, {
      onProgress: phase => {
        isLeased ||= phase === 'rewriting'
      },
      mayInstall: () => !isLeased,
      install: () => Promise.reject(new Error('the install would wait for the lease')),
    })
    expect(folded.manifest).toEqual((await foldFrames(withStream, rule)).manifest)
  })

  test('replicas have equal files, whichever folds they have skipped, interrupted or done under a lease', async () => {
    const { manifest } = await foldFrames(log)
    const first = () => foldFrames(log.slice(0, 100))
    const stepwise = await foldAgain(await foldAgain(await first(), log.slice(100, 120)), log.slice(120))
    const leased = await foldAgain(await first(), log.slice(100), {}, { mayInstall: () => false })
    const { store } = await first()
    const crash = { install: () => Promise.reject(new Error('crash')) }
    await expect(foldAgain({ ...(await first()), store }, log.slice(100), {}, crash)).rejects.toThrow('crash')
    const resumed = await foldAgain({ store, manifest: store.manifest(5) }, log.slice(100))
    for (const other of [stepwise, leased, resumed]) expect(other.manifest).toEqual(manifest)
  })
})

test('records of streams stay, and so does a tombstone that hides them', async () => {
  const stream = new RecordSetBuilder()
  for (const value of ['one', 'two']) stream.addToStream({ key: bytes('chat'), value, createTime: 1 }, bytes('state'))
  const log = framesOf([stream.build(), ['chat', 'other']])
  const folded = await foldFrames(log, { tombstonesBelow: 4 })
  expect(offsetsIn(folded)).toEqual([0, 1, 2])
  expect(Buffer.from(folded.frames[0]!.bytes)).toEqual(Buffer.from(log[0]!.bytes))
})

describe('a set that cannot be encoded again', () => {
  const malformed = encodeRecordSet([
    { key: bytes('a'), value: '1', createTime: 1 },
    { key: bytes('b'), value: '1', createTime: 1, contentType: '~~~~' },
  ])
  malformed.bytes[Buffer.from(malformed.bytes).indexOf('~~~~')] = 9

  test('never brings a deleted key back', async () => {
    const log = framesOf([malformed, ['a'], ['b=2']])
    const first = await foldFrames(log.slice(0, 2))
    const second = await foldAgain(first, log.slice(2), { tombstonesBelow: 3 })
    expect(offsetsIn(second)).toEqual([0, 1, 2, 3])
  })

  test.each([
    ['is removed whole if it has an erased key', 'a', [2, 3]],
    ['stays if an erased key is in another set', 'c', [0, 1, 3]],
  ])('%s', async (_, erase, offsets) => {
    const log = framesOf([malformed, ['c=1'], { erase }])
    expect(offsetsIn(await foldFrames(log, { latestBelow: 0 }))).toEqual(offsets)
  })
})

test('a damaged range of the log becomes a gap only after it was given up', async () => {
  const log = framesOf([['a=1'], ['b=1'], ['c=1']])
  const read = async (offset: number) => {
    if (offset === 1) throw new LogDamaged(5, { before: positionAfter(log[0]!), last: positionAfter(log[1]!) })
    return [log[offset]!]
  }
  await expect(foldFrames(log, {}, { read })).rejects.toThrow(LogDamaged)
  expect(offsetsIn(await foldFrames(log, {}, { read, isGivenUp: async () => true }))).toEqual([0, 2])
})

test('retention can remove the old records of a file that also has new ones', async () => {
  const { manifest } = await foldFrames(framesOf([['old=1'], ['a=1'], ['a=2', 'b=1']]))
  expect(manifest.files.map(({ ages }) => ages)).toEqual([
    [
      [2, 1_000],
      [4, 3_000],
    ],
  ])
})

test('a file without records is as young as the records that it has lost', async () => {
  const { manifest } = await foldFrames(framesOf([['a=1'], ['a']]), { tombstonesBelow: 2 })
  expect(manifest.files).toMatchObject([{ records: 0, ages: [[2, 2_000]] }])
})

test('a flipped bit in any byte of a file is noticed by the read that meets it', async () => {
  const { store, manifest } = await foldFrames(framesOf([['a=1', 'b=1', 'a=2']]))
  const file = manifest.files[0]!
  const stored = store.filesOf(5).get(fileName(file))!
  const readAll = async () => {
    const reader = new FileReader(store, 5, file)
    await reader.frames(0, 1)
    return await reader.search(bytes('a'), (table, hash) => table.newest(hash, 0, 3))
  }
  expect(await readAll()).toBe(2)
  for (let at = 0; at < stored.length; at++) {
    stored[at]! ^= 1 << (at % 8)
    await expect(readAll()).rejects.toThrow(DamagedRange)
    stored[at]! ^= 1 << (at % 8)
  }
})
