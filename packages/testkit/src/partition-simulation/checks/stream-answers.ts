/** Runs a step of a stream on a replica, and checks that its answer was true at some moment of the call. */
import { MillraceError } from '@millrace/record'
import type { StepAnswer, StreamStep, StreamView } from '@millrace/topics'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { SimReplica } from '../cluster/sim-replica.ts'
import { START_MS, type World } from '../cluster/world.ts'
import type { LoggedStream, StreamLog } from './stream-log.ts'

export class StreamAnswers {
  readonly #world: World
  readonly #log: StreamLog

  constructor(world: World, log: StreamLog) {
    this.#world = world
    this.#log = log
  }

  /** @param call of an append, as its messages have it */
  async run(on: SimReplica, name: string, step: StreamStep, call?: number): Promise<StepAnswer> {
    const { partition } = on
    const first = partition.state.nextOffset
    const startedMs = START_MS + this.#world.nowMs
    const { logStartOffset: firstKept } = on.replica.core
    const wasStored = call !== undefined && this.#log.at(name, first)?.data.find(({ message }) => message.call === call)
    const what = (): string => `${step.type} of ${name} on node ${on.process.id}, from offset ${first} on`
    try {
      const answer = await on.replica.streams.run(name, step)
      const stream = this.#checkView(name, answer.stream!, first, step, what)
      invariant(answer.stream!.newest >= firstKept, 'a stream ends with its last record', what)
      this.#world.count(`stream ${step.type}s`)
      if (call !== undefined) invariant(this.#log.isStored(call), 'an acknowledged append is stored', what)
      if (step.type === 'read') checkChunks(stream, step, answer, what)
      const { ttlSeconds } = answer.stream!.state
      if (ttlSeconds !== undefined && (step.type === 'read' || step.type === 'append'))
        stream.aliveUntilMs = Math.max(stream.aliveUntilMs, startedMs + ttlSeconds * 1_000)
      return answer
    } catch (error) {
      if (!(error instanceof MillraceError)) throw error
      const { logStartOffset, nextOffset } = partition.state
      const since = this.#log.all(name).filter(({ ended }) => (ended ?? nextOffset) >= first)
      const [stream] = since
      if (error.code === 'UNKNOWN_STREAM') {
        const isThere = since.length === 1 && stream!.created < first && stream!.ended === undefined
        invariant(!isThere || stream!.newest < logStartOffset, 'only a stream that is not there is unknown', what)
      }
      if (error.code === 'STREAM_CLOSED')
        invariant(
          since.some(({ closed }) => closed !== undefined),
          'only a closed stream says so',
          what,
        )
      if (error.code === 'STREAM_GONE')
        invariant(
          since.some(({ created, isErased }) => isErased || created < logStartOffset),
          'only what retention or an erasure has removed is gone',
          what,
        )
      const isJudged = error.code === 'STREAM_CLOSED' || error.code === 'PRODUCER_SEQUENCE_GAP'
      if (isJudged && wasStored && since.length === 1 && wasStored.offset >= logStartOffset) {
        const isFenced = stream!.data.some(({ message }) => isLaterEpoch(message.producer, wasStored.message.producer))
        invariant(isFenced, 'a repeat of a stored append is not refused', what)
      }
      throw error
    }
  }

  #checkView(name: string, view: StreamView, first: number, { type }: StreamStep, what: () => string): LoggedStream {
    const { state, newest } = view
    const stream = this.#log.all(name).find(({ created }) => created === state.created)
    invariant(stream !== undefined && newest <= stream.newest, 'an answer rests on committed records', what)
    const { data, closed = Infinity, ended = Infinity } = stream!
    const end = data.findLast(({ offset }) => offset <= newest)?.offset ?? state.created
    const isRight = state.end === end && state.isClosed === closed <= newest && state.isDeleted === (type === 'delete')
    invariant(isRight, 'an answer has the state of its stream', what)
    const missed = [...data.map(({ offset }) => offset), closed, ended].find(
      offset => offset > newest && offset < first,
    )
    invariant(missed === undefined, 'an answer includes what was committed before the call', what)
    return stream!
  }
}

function isLaterEpoch(one: readonly unknown[] | undefined, other: readonly unknown[] | undefined): boolean {
  return one !== undefined && one[0] === other?.[0] && Number(one[1]) > Number(other![1])
}

function checkChunks(
  { data, created }: LoggedStream,
  { from }: Extract<StreamStep, { type: 'read' }>,
  { chunks, stream }: StepAnswer,
  what: () => string,
): void {
  if (chunks === undefined) return
  const { end } = stream!.state
  const after = from === 'beginning' ? created : from === 'now' ? end : from.offset
  const due = data.filter(({ offset }) => offset > after && offset <= end).slice(0, Math.max(1, chunks.length))
  const expected = due.map(({ offset, message }) => `${offset} ${JSON.stringify(message)}`).join()
  const got = chunks.map(({ offset, data }) => `${offset} ${Buffer.from(data)}`).join()
  invariant(got === expected, 'a read leaves nothing out', () => `${what()}: ${got}, not ${expected}`)
}
