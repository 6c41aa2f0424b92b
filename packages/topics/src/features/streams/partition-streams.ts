/** The streams of one partition: checks a step, has the leader decide it, and reads what it asks for. */
import { MillraceError } from '@millrace/record'
import { dataOf, NO_DATA, type StreamData } from './stream-body.ts'
import { readChunks, readForks } from './stream-history.ts'
import { type LedLog, StreamLeader } from './stream-leader.ts'
import type { StreamPlace } from './stream-offset.ts'
import { checkStep, type ReadStep, type StepAnswer, type StreamStep, type StreamView } from './stream-step.ts'

export interface StreamPartition extends LedLog {
  term(): number
  highWatermark(): number
}

export class PartitionStreams {
  readonly #partition: StreamPartition
  #leader: StreamLeader | undefined

  constructor(partition: StreamPartition) {
    this.#partition = partition
  }

  /** Streams in memory. */
  get size(): number {
    return this.#leader?.size ?? 0
  }

  /** @see StreamLeader.forgetUnused */
  forgetUnused(): void {
    this.#leader?.forgetUnused()
  }

  /** @see Partition.runStreamStep */
  async run(name: string, step: StreamStep): Promise<StepAnswer> {
    const partition = this.#partition
    checkStep(name, step)
    const leader = this.#currentLeader()
    if (step.type === 'part') {
      // The part was committed when the fork was made, so only a leader that was replaced can lack it.
      if (step.end >= partition.highWatermark())
        throw new MillraceError('LEADER_STARTING', `this node does not have offset ${step.end} yet`)
      return { stored: 0, chunks: await readChunks(partition, name, step) }
    }
    const { stream, stored, refusal, producerSequence } = await leader.decide({ name, step, data: dataIn(name, step) })
    if (refusal !== undefined) throw refusal
    if (step.type === 'forks') return { stream, stored, forks: await readForks(partition, stream?.state.lastFork) }
    if (step.type !== 'read') return { stream, stored, producerSequence }
    const from = ownPlace(stream!, step)
    const range = from && { ...step, from, end: stream!.state.end }
    return { stream, stored, chunks: range && (await readChunks(partition, name, range)) }
  }

  /** Must be called when the replica may have stopped leading. */
  leaderChanged(): void {
    if (this.#leader === undefined || this.#partition.notLeading(this.#leader.term) === undefined) return
    this.#leader.end()
    this.#leader = undefined
  }

  /** @throws MillraceError unless this replica leads */
  #currentLeader(): StreamLeader {
    const term = this.#partition.term()
    const refusal = this.#partition.notLeading(term)
    if (refusal !== undefined) throw refusal
    if (this.#leader?.term === term && !this.#leader.isOver) return this.#leader
    this.#leader?.end()
    this.#leader = new StreamLeader(this.#partition, term)
    return this.#leader
  }
}

function dataIn(name: string, step: StreamStep): StreamData {
  if (step.type !== 'create' && step.type !== 'append') return NO_DATA
  const data = dataOf(name, step.contentType, step.body)
  if (step.type === 'append' && step.body.length > 0 && data.values.length === 0)
    throw new MillraceError(
      'INVALID_ARGUMENT',
      'nothing to append: the array is empty. To append an empty array, send [[]]',
    )
  return data
}

/** Undefined where a read does not begin among the stream's own records. */
function ownPlace({ state }: StreamView, { from }: ReadStep): StreamPlace | undefined {
  const { generation, id, created, end } = state
  if (from === 'now') return { generation, id, offset: end }
  if (from === 'beginning') return generation === 0 ? { generation, id, offset: created } : undefined
  return from.generation === generation && from.id === id && from.offset >= created ? from : undefined
}
