/** How and when appends are answered. */
import { LIMITS } from '@millrace/record'
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { batch, idempotent, PartitionFixture, PRODUCER_A, PRODUCER_B, retried } from '../testing/partition-fixture.ts'
import type { AppendBatch } from './partition.ts'

let at: PartitionFixture
beforeEach(async () => {
  at = await PartitionFixture.create()
  at.group.lead()
})

/** Waits for answers that need a confirmation by the other replicas. */
async function answered(answers: string[]): Promise<string[]> {
  expect(answers).toEqual([])
  await new Promise(resolve => setImmediate(resolve))
  return answers
}

/** The error of a batch that is refused at once. */
function refusal(refused: AppendBatch): unknown {
  const [stored, failed] = [vi.fn(), vi.fn()]
  at.replica.append(refused, { stored, failed })
  expect([stored.mock.calls.length, failed.mock.calls.length]).toEqual([0, 1])
  return failed.mock.calls[0]![0]
}

describe('append', () => {
  test('is answered when it is committed, with consecutive offsets', () => {
    const answers = at.append(batch('abc'), batch('d'), batch('ef'))
    expect(answers).toEqual([])
    at.group.commit(2)
    expect(answers).toEqual(['0+3', '3+1'])
    at.group.commit()
    expect(answers).toEqual(['0+3', '3+1', '4+2'])
    expect(at.replica.core.highWatermark).toBe(6)
  })

  test('answers with the leader’s time', () => {
    const [stored, failed] = [vi.fn(), vi.fn()]
    at.replica.append(batch('a'), { stored, failed })
    at.group.commit()
    const { timestamp } = at.group.committed.at(-1)!.header
    expect([stored.mock.calls, failed.mock.calls]).toMatchObject([[[{ timestamp }]], []])
  })

  test('on a follower names the leader', () => {
    at.group.stepDown('unknown')
    const error = { code: 'NOT_LEADER', details: { leaderNode: 2 }, retryable: true }
    expect(refusal(batch('a'))).toMatchObject(error)
  })

  test('distinguishes no leader from a leader that is starting', () => {
    at.group.leading = false
    expect(at.append(batch('a'))).toEqual(['LEADER_STARTING'])
    at.group.leaderNode = 0
    expect(at.append(batch('a'))).toEqual(['NO_LEADER'])
  })

  test.each([
    ['noLeader', 'NO_LEADER'],
    ['transferring', 'NO_LEADER'],
    ['starting', 'LEADER_STARTING'],
    ['uncommittedBytesMax', 'THROTTLED'],
    ['diskFull', 'DISK_FULL'],
    ['halted', 'PARTITION_HALTED'],
    ['localMessage', 'INTERNAL'],
  ] as const)('a proposal that the node drops as %s is answered with %s, and leaves no trace', (reason, code) => {
    at.group.refusal = { type: 'dropped', reason, message: 'no' }
    expect(at.append(idempotent('a', 0))).toEqual([code])
    at.group.refusal = undefined
    const answers = at.append(idempotent('a', 0))
    at.group.commit()
    expect(answers).toEqual(['0+1'])
  })

  test('is not stored when an entry of another leader took its place', () => {
    const answers = at.append(batch('a'), idempotent('b', 0), idempotent('b', 0))
    at.group.stepDown('replaced')
    expect(answers).toEqual(['NOT_LEADER', 'NOT_LEADER', 'NOT_LEADER'])
  })

  test('is unknown when its leader stepped down before it was committed', () => {
    const answers = at.append(batch('a'), idempotent('b', 0), idempotent('b', 0))
    at.group.stepDown('unknown')
    expect(answers).toEqual(['LEADERSHIP_LOST', 'LEADERSHIP_LOST', 'LEADERSHIP_LOST'])
  })

  test('that commits after its leader stepped down is still answered as stored', () => {
    const answers = at.append(batch('a'))
    at.group.stepDown('open')
    at.group.commit()
    expect(answers).toEqual(['0+1'])
  })

  test('on a halted replica is refused permanently', () => {
    at.group.halt('bad chain')
    expect(at.append(batch('a'))).toEqual(['PARTITION_HALTED'])
  })

  test.each([
    ['no record', batch('')],
    ['a checksum out of range', batch('a', { payloadCrc: -1 })],
    ['a short producer id', idempotent('a', 0, 0, new Uint8Array(15))],
    ['the producer id that stands for none', idempotent('a', 0, 0, new Uint8Array(16))],
    ['a sequence out of range', idempotent('a', 2 ** 32)],
    ['an epoch out of range', idempotent('a', 0, 1.5)],
  ])('with %s is refused as an invalid argument', (_name, bad) => {
    expect(at.append(bad)).toEqual(['INVALID_ARGUMENT'])
  })

  test('above the limit of a record set is refused with the limit named', () => {
    const payload = new Uint8Array(LIMITS.recordSetBytesMax + 1)
    const error = { code: 'RECORD_TOO_LARGE', message: expect.stringContaining('2097152') }
    expect(refusal(batch('a', { payload }))).toMatchObject(error)
  })
})

describe('idempotence', () => {
  test('a duplicate gets the offset of the first attempt', () => {
    at.append(batch('xx'), idempotent('ab', 0), idempotent('cd', 1))
    at.group.commit()
    expect(at.append(idempotent('ab', 0), idempotent('cd', 1))).toEqual(['=2+2', '=4+2'])
    expect(at.replica.core.highWatermark).toBe(6)
  })

  test('retry of a batch in flight answered before it is committed', () => {
    const first = at.append(idempotent('ab', 0))
    const retry = at.append(idempotent('ab', 0))
    expect(retry).toEqual([])
    at.group.commit()
    expect([first, retry]).toEqual([['0+2'], ['=0+2']])
  })

  test('duplicate after retry on a new leader', async () => {
    at.append(idempotent('ab', 0))
    at.group.stepDown('open')
    at.group.commit()
    at.group.lead()
    const retry = at.append(idempotent('ab', 0))
    expect(retry).toEqual(['=0+2'])
  })

  test('a gap is refused; when it is filled, the next batch is accepted', async () => {
    const answers = at.append(idempotent('a', 0), idempotent('c', 2), idempotent('b', 1), idempotent('c', 2))
    expect(await answered(answers)).toEqual(['PRODUCER_SEQUENCE_GAP'])
    at.group.commit()
    expect(answers).toEqual(['PRODUCER_SEQUENCE_GAP', '0+1', '1+1', '2+1'])
  })

  test('a leader that does not know it was deposed reports no gap', async () => {
    at.append(idempotent('a', 0))
    at.group.commit()
    vi.spyOn(at.group, 'readIndex').mockRejectedValue(new Error('no quorum'))
    expect(await answered(at.append(idempotent('c', 2)))).toEqual(['LEADER_STARTING'])
    at.group.leaderNode = 2
    expect(await answered(at.append(idempotent('c', 2)))).toEqual(['NOT_LEADER'])
  })

  test('a leader that steps down in the same turn reports no gap, although its successor gives it a read index', async () => {
    at.append(idempotent('a', 0))
    at.group.commit()
    const answers = at.append(idempotent('c', 2))
    at.group.term++
    at.group.stepDown('open')
    expect(await answered(answers)).toEqual(['NOT_LEADER'])
  })

  test('a leader that is elected again before it has the read index reports no gap either', async () => {
    at.append(idempotent('a', 0))
    at.group.commit()
    const answers = at.append(idempotent('c', 2))
    at.group.stepDown('open')
    at.group.lead()
    expect(await answered(answers)).toEqual(['NO_LEADER'])
  })

  test('an unknown producer with a sequence above 0 is never accepted', async () => {
    expect(await answered(at.append(idempotent('a', 1)))).toEqual(['PRODUCER_UNKNOWN'])
  })

  test('a leader that does not know it was deposed reports no unknown producer', async () => {
    vi.spyOn(at.group, 'readIndex').mockRejectedValue(new Error('no quorum'))
    expect(await answered(at.append(idempotent('a', 1)))).toEqual(['LEADER_STARTING'])
  })

  test('a new epoch starts at sequence 0 and fences the old one', async () => {
    at.append(idempotent('a', 0), idempotent('b', 1))
    at.group.commit()
    const answers = at.append(idempotent('c', 1, 1), idempotent('c', 0, 1))
    expect(await answered(answers)).toEqual(['PRODUCER_SEQUENCE_GAP'])
    at.group.commit()
    expect(answers).toEqual(['PRODUCER_SEQUENCE_GAP', '2+1'])
    expect(at.append(idempotent('d', 2, 0), idempotent('a', 0, 0))).toEqual(['PRODUCER_FENCED', 'PRODUCER_FENCED'])
  })

  test('a refusal by a newer epoch in flight is answered only when that is committed', () => {
    at.append(idempotent('a', 0))
    at.group.commit()
    at.append(idempotent('b', 0, 1))
    const zombie = at.append(idempotent('c', 1, 0))
    expect(zombie).toEqual([])
    at.group.commit()
    expect(zombie).toEqual(['PRODUCER_FENCED'])
  })

  test('a newer epoch that is lost with its leader fences no producer', () => {
    at.append(idempotent('b', 0, 1))
    const zombie = at.append(idempotent('c', 0, 0))
    at.group.stepDown('replaced')
    expect(zombie).toEqual(['NOT_LEADER'])
  })

  test('two producers with one configured id', () => {
    at.append(idempotent('a', 0), idempotent('b', 1))
    at.group.commit()
    expect(at.append(idempotent('z', 1), idempotent('a', 0))).toEqual(['PRODUCER_CONFLICT', '=0+1'])
    const inFlight = at.append(idempotent('c', 2), idempotent('other', 2))
    expect(inFlight).toEqual([])
    at.group.commit()
    expect(inFlight).toEqual(['2+1', 'PRODUCER_CONFLICT'])
  })

  test('at least as many batches are remembered as may be in flight', () => {
    const remembered = LIMITS.producerRememberedBatches
    expect(remembered).toBeGreaterThanOrEqual(LIMITS.producerInflightBatchesMax)
    for (let i = 0; i <= remembered; i++) {
      at.append(idempotent('a', i))
      at.group.commit()
    }
    expect(at.append(idempotent('a', 1), idempotent('a', 0))).toEqual(['=1+1', 'PRODUCER_CONFLICT'])
  })

  test('more batches in flight than are remembered are throttled', () => {
    const answers = at.append(...Array.from({ length: 9 }, (_, i) => idempotent('a', i)))
    expect(answers).toEqual(['THROTTLED'])
  })

  test('a leader that is elected again forgets its earlier expectations', () => {
    at.append(idempotent('a', 0), idempotent('b', 1))
    at.group.stepDown('open')
    at.group.commit(1)
    at.group.proposals = []
    expect(at.machine.accepting).toBe(false)
    const { nextOffset } = at.machine
    at.machine.leadership({ type: 'started', term: 9, nextOffset })
    expect(at.machine.decide(idempotent('b', 1), '\n'.repeat(16)).type).toBe('accept')
  })
})

describe('expectations', () => {
  const expecting = (text: string, offset: number) => batch(text, { expect: { type: 'partitionOffset', offset } })

  test('are compared with everything accepted before', () => {
    const answers = at.append(batch('ab'), expecting('c', 2), expecting('d', 3))
    at.group.commit()
    expect(answers).toEqual(['0+2', '2+1', '3+1'])
  })

  test('that fail because of committed batches are refused at once', () => {
    at.append(batch('ab'))
    at.group.commit()
    expect(at.append(expecting('c', 1))).toEqual(['EXPECTATION_FAILED'])
  })

  test('above the end of the partition are refused after leadership was confirmed', async () => {
    at.append(batch('ab'))
    at.group.commit()
    expect(await answered(at.append(expecting('c', 3)))).toEqual(['EXPECTATION_FAILED'])
    vi.spyOn(at.group, 'readIndex').mockRejectedValue(new Error('no quorum'))
    at.group.leaderNode = 2
    expect(await answered(at.append(expecting('c', 3)))).toEqual(['NOT_LEADER'])
  })

  test('refused expectation whose cause vanishes with the old leader', () => {
    at.append(batch('ab'))
    const beaten = at.append(expecting('c', 0))
    expect(beaten).toEqual([])
    at.group.stepDown('unknown')
    expect(beaten).toEqual(['NOT_LEADER'])
  })

  test('are refused when the entry that took their offset is committed', () => {
    at.append(batch('ab'), batch('c'))
    const beaten = at.append(expecting('x', 1))
    at.group.commit(1)
    expect(beaten).toEqual(['EXPECTATION_FAILED'])
  })

  test('do not prevent a retry of the same batch', () => {
    const conditional = { ...idempotent('a', 0), expect: { type: 'partitionOffset', offset: 0 } } as const
    at.append(conditional)
    at.group.commit()
    expect(at.append(conditional)).toEqual(['=0+1'])
  })
})

test('the number of answers that wait for one batch is limited', () => {
  at.append(idempotent('a', 0))
  const answers = at.append(...Array.from({ length: 65 }, () => idempotent('a', 0)))
  expect(answers).toEqual(['THROTTLED'])
  at.group.commit()
  expect(answers).toHaveLength(65)
})

test('a producer that was forgotten between proposal and apply starts again', async () => {
  at = await PartitionFixture.create(1)
  at.group.lead()
  at.append(idempotent('a', 0))
  at.group.commit()
  const answers = at.append(batch('-'), idempotent('b', 0, 0, PRODUCER_B), idempotent('c', 1, 0, PRODUCER_A))
  at.group.commit()
  expect(answers).toEqual(['1+1', '2+1', '3+1'])
  expect(await answered(at.append(idempotent('b', 1, 0, PRODUCER_B)))).toEqual(['PRODUCER_UNKNOWN'])
  expect(at.append(idempotent('c', 1, 0, PRODUCER_A))).toEqual(['=3+1'])
})

describe('a retry of a first batch', () => {
  /** The partition remembers two producers; the third one makes it forget the first. */
  async function forgetting(): Promise<void> {
    at = await PartitionFixture.create(2)
    at.group.lead()
    at.append(idempotent('a', 0))
    at.group.commit()
    for (const id of [1, 2]) at.append(idempotent('-', 0, 0, new Uint8Array(16).fill(id)))
    at.group.commit()
  }

  test('is not accepted as a new producer when the partition may have forgotten it', async () => {
    await forgetting()
    const [stored, failed] = [vi.fn(), vi.fn()]
    at.replica.append(retried('a', 0), { stored, failed })
    const error = { code: 'PRODUCER_UNKNOWN', outcome: 'unknown' }
    await vi.waitFor(() => expect(failed.mock.calls).toMatchObject([[error]]))
    expect(stored).not.toHaveBeenCalled()
    expect(at.append(idempotent('a', 0, 1))).toEqual([])
    at.group.commit()
    expect(at.group.committed.at(-1)?.header).toMatchObject({ producerEpoch: 1, sequence: 0 })
  })

  test('is refused only after leadership was confirmed', async () => {
    await forgetting()
    vi.spyOn(at.group, 'readIndex').mockRejectedValue(new Error('no quorum'))
    expect(await answered(at.append(retried('a', 0)))).toEqual(['LEADER_STARTING'])
  })

  test('is accepted when no producer was ever forgotten, because then its first attempt is not stored', () => {
    const answers = at.append(retried('a', 0))
    at.group.commit()
    expect(answers).toEqual(['0+1'])
  })

  test('finds its first attempt while that is remembered', async () => {
    await forgetting()
    expect(at.append(retried('-', 0, 0, new Uint8Array(16).fill(2)))).toEqual(['=2+1'])
  })
})
