/**
 * The producers that a stream knows. Pure.
 *
 * An append stores its own producer and points to the record before it that has one. When that chain would get longer than the
 * list of all producers, the list is stored instead. So an append stores two producers on average, and a new leader reads no more
 * records than the stream has producers.
 */
import { LIMITS, MillraceError } from '@millrace/record'
import type { StreamNote, StreamProducer } from './stream-state.ts'

export interface StreamProducers {
  /** The stream's producers, least recently active first. */
  readonly all: readonly StreamProducer[]
  /**
   * Offset of the stream's newest record that stores producer state. Each such record points to the previous one, back
   * to a full copy of the state; `records` is the length of that list.
   */
  readonly newest: number | undefined
  readonly records: number
}

export const NO_PRODUCERS: StreamProducers = { all: [], newest: undefined, records: 0 }

export type ProducerVerdict =
  | { readonly type: 'next' }
  | { readonly type: 'repeated'; readonly highest: number }
  | { readonly type: 'fenced' | 'out of order'; readonly error: MillraceError }

export function judgeProducer({ all }: StreamProducers, { id, epoch, sequence }: StreamProducer): ProducerVerdict {
  const known = all.findLast(producer => producer.id === id)
  if (known !== undefined && epoch < known.epoch) {
    const message = `producer ${id} has epoch ${known.epoch} by now, and this append has ${epoch}`
    return { type: 'fenced', error: new MillraceError('PRODUCER_FENCED', message, { details: { epoch: known.epoch } }) }
  }
  const highest = known?.epoch === epoch ? known.sequence : -1
  if (sequence <= highest) return { type: 'repeated', highest }
  if (sequence === highest + 1) return { type: 'next' }
  if (known !== undefined && epoch > known.epoch) {
    const message = `epoch ${epoch} of producer ${id} has to begin with number 0, not with ${sequence}`
    return { type: 'out of order', error: new MillraceError('INVALID_ARGUMENT', message) }
  }
  const details = { expected: highest + 1, received: sequence }
  const message = `append ${sequence} of producer ${id} has come before append ${details.expected}`
  return { type: 'out of order', error: new MillraceError('PRODUCER_SEQUENCE_GAP', message, { details }) }
}

type ProducersNote = Pick<StreamNote, 'producers' | 'earlierProducers'>

/**
 * Updates a stream's producer deduplication state for a new record at `offset`. Returns the new state, and the fields
 * that persist it in that record.
 */
export function noteProducer(
  before: StreamProducers,
  producer: StreamProducer | undefined,
  offset: number,
): { readonly after: StreamProducers; readonly note: ProducersNote } {
  if (producer === undefined) return { after: before, note: { earlierProducers: before.newest } }
  const all = withProducer(before.all, producer)
  if (before.records >= all.length) return { after: { all, newest: offset, records: 1 }, note: { producers: all } }
  return {
    after: { all, newest: offset, records: before.records + 1 },
    note: { producers: [producer], earlierProducers: before.newest },
  }
}

/** @param chain the producer lists stored in a stream's linked records, newest first */
export function producersOf(chain: readonly (readonly StreamProducer[])[], newest: number): StreamProducers {
  const [oldest = [], ...later] = chain.toReversed()
  return { all: later.flat().reduce(withProducer, oldest), newest, records: chain.length }
}

function withProducer(all: readonly StreamProducer[], producer: StreamProducer): readonly StreamProducer[] {
  const next = all.filter(({ id }) => id !== producer.id)
  if (next.push(producer) > LIMITS.streamProducersMax) next.shift()
  return next
}
