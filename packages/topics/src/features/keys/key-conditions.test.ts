import { describe, expect, test } from 'vitest'
import { KeyedPartition, keyed } from '../../testing/keyed-partition.ts'
import { PRODUCER_A } from '../../testing/partition-fixture.ts'
import { scheduled } from '../../testing/scheduled.ts'
import { useSmallKeyTables } from '../../testing/small-keys.ts'

/** All records stand under one condition. */
function after(offset: number, records: string, sequence?: number) {
  const conditions = [{ record: 0, count: records.split(' ').length, after: offset }]
  return keyed(records, {
    conditions,
    ...(sequence !== undefined && { producer: { id: PRODUCER_A, epoch: 0, sequence } }),
  })
}

const refused = (details: object) => ({ code: 'EXPECTATION_FAILED', outcome: 'not_stored', details })

test.each([32, 1])(
  'a condition holds if nothing of its key is behind the offset, with hashes of %i bits',
  async keyHashBits => {
    useSmallKeyTables({ keyHashBits })
    const at = await KeyedPartition.create()
    await at.stored('a b a c', 'd e f g', 'h i j k', 'l m n o')
    expect(
      await at.stored(after(-1, 'a'), after(0, 'a'), after(2, 'a a'), after(2, 'a'), after(9, 'b'), after(-1, 'z')),
    ).toMatchObject([
      refused({ actual: 2 }),
      refused({ expected: 0, actual: 2 }),
      { baseOffset: 16, count: 2 },
      refused({ actual: 17 }),
      { baseOffset: 18 },
      { baseOffset: 19 },
    ])
  },
)

test('a batch is refused whole, and names the conditions that do not hold', async () => {
  const at = await KeyedPartition.create()
  await at.stored('a b c')
  const conditions = [0, 1, 2].map(record => ({ record, count: 1, after: record === 1 ? 1 : -1 }))
  expect(await at.stored(keyed('a b c', { conditions }))).toMatchObject([refused({ records: '0,2', offsets: '0,2' })])
  expect(at.replica.core.highWatermark).toBe(3)
})

test('what retention has removed stops no writer', async () => {
  const at = await KeyedPartition.create()
  await at.stored('a b b')
  at.group.autoCommit = true
  await at.replica.core.startLogAt(3)
  expect(await at.stored(after(-1, 'a'), after(1, 'b'))).toMatchObject([{ baseOffset: 3 }, { baseOffset: 4 }])
})

describe('with a record in flight', () => {
  test('the refusal waits for its commit', async () => {
    const at = await KeyedPartition.create()
    const answers = at.append(keyed('a'), ...Array.from({ length: 100 }, () => after(-1, 'a')))
    await at.pass(0)
    expect(answers).toEqual([])
    at.group.commit()
    await at.pass(0)
    expect(answers).toMatchObject([{ baseOffset: 0 }, ...Array.from({ length: 100 }, () => refused({ actual: 0 }))])
  })

  test('nothing is refused because of it if it is lost, not under the next term either', async () => {
    const at = await KeyedPartition.create()
    const answers = at.append(keyed('a'), after(-1, 'a'))
    await at.pass(0)
    at.group.stepDown('replaced')
    await at.pass(0)
    expect(answers).toMatchObject([{ code: 'NOT_LEADER' }, { code: 'NOT_LEADER' }])
    at.group.lead()
    expect(await at.stored('b', after(-1, 'a'), after(-1, 'b'))).toMatchObject([
      {},
      { baseOffset: 1 },
      refused({ actual: 0 }),
    ])
  })
})

describe('while tables are searched', () => {
  async function withOldKey() {
    useSmallKeyTables()
    const at = await KeyedPartition.create()
    await at.stored('a b c d', 'e f g h', 'i j k l')
    at.group.autoCommit = true
    return at
  }

  test('other appends go on, and count', async () => {
    const at = await withOldKey()
    const answers = at.append(after(0, 'a'), keyed('a'))
    await expect.poll(() => answers, { interval: 1 }).toMatchObject([{ baseOffset: 12 }, refused({ actual: 12 })])
  })

  test('the batches of a producer keep their order, and a retry finds its first attempt', async () => {
    const at = await withOldKey()
    const answers = at.append(after(0, 'a', 0), after(0, 'a', 0), after(-1, 'z', 1))
    await expect
      .poll(() => answers, { interval: 1 })
      .toMatchObject([{ baseOffset: 12 }, { baseOffset: 12, duplicate: true }, { baseOffset: 13 }])
  })
})

describe('ids come first', () => {
  test('a repeat gets its places, whatever has become of its condition', async () => {
    const at = await KeyedPartition.create()
    const answers = await at.stored(after(-1, 'a#1 a#2'), 'a', after(-1, 'a#1 a#2'))
    expect(answers[2]).toMatchObject({ known: [{ offset: 0 }, { offset: 1 }] })
  })

  test('a repeat may share a batch with new records', async () => {
    const at = await KeyedPartition.create()
    const conditions = [0, 1].map(record => ({ record, count: 1, after: -1 }))
    const answers = await at.stored('a#1', keyed('a#1 b#2', { conditions }))
    expect(answers[1]).toMatchObject({ baseOffset: 1, known: [{ record: 0, offset: 0 }] })
  })

  test('records of which only some are known are refused, once those are committed', async () => {
    const at = await KeyedPartition.create()
    const answers = at.append(keyed('b a#1'), after(1, 'a#1 a#2'))
    await at.pass(0)
    expect(answers).toEqual([])
    at.group.commit()
    await at.pass(0)
    expect(answers[1]).toMatchObject(refused({ partlyKnown: '0', actual: 1 }))
  })
})

test.each([
  ['and no key', after(0, '-')],
  ['not their key', after(0, 'a b')],
  ['is no offset', after(0.5, 'a')],
  ['of a batch with 1', keyed('a', { conditions: [{ record: 1, count: 1, after: 0 }] })],
  ['an earlier one of the batch has its key', keyed('a a', { conditions: [{ record: 1, count: 1, after: 0 }] })],
  ['in the order', keyed('a b', { conditions: [1, 0].map(record => ({ record, count: 1, after: 0 })) })],
  [
    'scheduled records',
    { ...scheduled('1', 'v', { delayMs: 5n }, 'a'), conditions: [{ record: 0, count: 1, after: 0 }] },
  ],
])('a condition that does not fit its batch is refused: %s', async (text, batch) => {
  const at = await KeyedPartition.create()
  expect(await at.stored(batch)).toMatchObject([{ code: 'INVALID_ARGUMENT', message: expect.stringContaining(text) }])
})
