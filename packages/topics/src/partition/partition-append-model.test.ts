/** Producers retry while leaders change: every batch is stored once, in order, at the offset in its answer. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { idempotent, PartitionFixture } from '../testing/partition-fixture.ts'
import type { Appended } from './partition.ts'
import { countsRecords, kafkaProducerId, sequenceAfter } from './producer-sequence.ts'
import { producerKey } from './producer-table.ts'

const IN_FLIGHT_MAX = 5

/**
 * A producer like those of the SDK and of Kafka: up to five batches in flight, which are sent again in order when an answer
 * requires it.
 */
class ModelProducer {
  readonly id: Uint8Array
  /** The sequence number and record count of each sent batch. */
  readonly #sent: { readonly sequence: number; readonly count: number }[] = []
  /** Offsets of acknowledged batches, by sequence. */
  readonly acknowledged = new Map<number, Appended>()
  #waiting = new Set<number>()

  constructor(id: Uint8Array) {
    this.id = id
  }

  get unacknowledged(): readonly number[] {
    return this.#sent.map(({ sequence }) => sequence).filter(sequence => !this.acknowledged.has(sequence))
  }

  sendNew(at: PartitionFixture): void {
    if (this.unacknowledged.length >= IN_FLIGHT_MAX) return
    // A partition that knows nothing of a Kafka producer accepts any number from it. So its clients put what failed
    // before what is new.
    if (countsRecords(producerKey(this.id))) this.retry(at, false)
    const last = this.#sent.at(-1)
    const sequence = last === undefined ? 0 : sequenceAfter(producerKey(this.id), last)
    this.#sent.push({ sequence, count: 1 + (this.#sent.length % 3) })
    this.#send(at, sequence)
  }

  /** Sends all unacknowledged batches again, as after a broken connection. */
  retry(at: PartitionFixture, all: boolean): void {
    for (const sequence of this.unacknowledged) if (all || !this.#waiting.has(sequence)) this.#send(at, sequence)
  }

  #send(at: PartitionFixture, sequence: number): void {
    this.#waiting.add(sequence)
    const { count } = this.#sent.find(batch => batch.sequence === sequence)!
    at.replica.append(idempotent('x'.repeat(count), sequence, 0, this.id), {
      stored: place => {
        this.#waiting.delete(sequence)
        this.#stored(sequence, place)
      },
      failed: error => {
        this.#waiting.delete(sequence)
        expect(error).toMatchObject({ code: expect.stringMatching(RETRYABLE) })
      },
    })
  }

  #stored(sequence: number, answer: Appended): void {
    const before = this.acknowledged.get(sequence)
    if (before !== undefined) expect(answer.baseOffset).toBe(before.baseOffset)
    this.acknowledged.set(sequence, answer)
  }
}

const RETRYABLE = /^(NOT_LEADER|LEADERSHIP_LOST|PRODUCER_SEQUENCE_GAP|PRODUCER_UNKNOWN|NO_LEADER)$/

const producer = fc.nat(2)
const steps = fc.array(
  fc.oneof(
    { weight: 5, arbitrary: fc.record({ type: fc.constant('send' as const), producer }) },
    { weight: 3, arbitrary: fc.record({ type: fc.constant('retry' as const), producer, all: fc.boolean() }) },
    { weight: 4, arbitrary: fc.record({ type: fc.constant('commit' as const), count: fc.nat(4) }) },
    {
      weight: 1,
      arbitrary: fc.record({ type: fc.constant('depose' as const), fate: fc.constantFrom('replaced', 'open') }),
    },
    { weight: 2, arbitrary: fc.constant({ type: 'lead' } as const) },
  ),
  { maxLength: 80 },
)

function elect({ group }: PartitionFixture): void {
  if (group.leading) return
  // The first entry of a leader's term commits its whole log, which also answers waiters of the former leader.
  group.commit()
  group.lead()
}

test('every acknowledged batch is stored exactly once, in order, at the offset in its answer', async () => {
  await fc.assert(
    fc.property(steps, async script => {
      const at = await PartitionFixture.create()
      const ids = [new Uint8Array(16).fill(1), new Uint8Array(16).fill(2), kafkaProducerId(3)]
      const producers = ids.map(id => new ModelProducer(id))
      at.group.lead()
      for (const step of script) {
        if (step.type === 'send') producers[step.producer]!.sendNew(at)
        else if (step.type === 'retry') producers[step.producer]!.retry(at, step.all)
        else if (step.type === 'commit') at.group.commit(step.count)
        else if (step.type === 'lead') elect(at)
        else if (at.group.leading) at.group.stepDown(step.fate as 'replaced' | 'open')
      }
      elect(at)
      for (let round = 0; round < 20; round++) {
        for (const p of producers) p.retry(at, true)
        at.group.commit()
        await Promise.resolve()
      }
      for (const p of producers) {
        const stored = at.group.committed.filter(f => producerKey(f.header.producerId) === producerKey(p.id))
        expect(p.unacknowledged).toEqual([])
        expect(stored.map(f => f.header.sequence)).toEqual([...p.acknowledged.keys()].sort((a, b) => a - b))
        expect(stored.map(f => f.header.baseOffset)).toEqual(
          stored.map(f => p.acknowledged.get(f.header.sequence)?.baseOffset),
        )
      }
    }),
    { numRuns: 300 },
  )
})
