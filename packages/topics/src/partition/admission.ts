/**
 * Takes each append through a list of steps on the leader, and proposes it if all of them accept. The list is a
 * parameter; the one that nodes run is in features/append-steps.ts.
 *
 * The steps and the proposal run synchronously, so nothing can change between a step's verdict and the proposal. A
 * batch that has waited therefore starts again at the first step. While it waits, its producer's later batches wait
 * behind it. Batches without a producer are not kept in order.
 *
 * An append is answered only when it is certain whether its batch is stored or, for a refused batch, when the reason
 * for the refusal is certain.
 */

import { FrameKind, invariants, LIMITS, MillraceError, NO_PRODUCER } from '@millrace/record'
import { ownReadIndex } from '../base/leader-entries.ts'
import { droppedProposal, notLeading } from '../base/proposal-errors.ts'
import type { Refusal } from './append-decision.ts'
import type { CoreReplica } from './core-replica.ts'
import type { AppendBatch, AppendDone, Appended } from './partition.ts'
import { type AnsweringIds, PendingAppend } from './pending-append.ts'

/** A batch on its way through the steps. A step that changes `batch` or `done` must follow all steps that can wait. */
export interface Append {
  /** The batch as its caller sent it. */
  readonly sent: AppendBatch
  /** The key of the batch's producer; '' if it has none. */
  readonly producer: string
  /** The batch to propose. */
  batch: AppendBatch
  /** A step that reserves something wraps these callbacks to release it. */
  done: AppendDone
  /** Set if the records have ids. */
  readonly identified?: { readonly ids: AnsweringIds } | undefined
}

export interface Wait {
  readonly type: 'wait'
  /** The batch starts again when this promise resolves, and fails if it rejects. */
  readonly over: Promise<void>
  /** Frees what the step holds during the wait. Called after the batch's next pass through the list, or its failure. */
  readonly release?: () => void
}

export type Verdict =
  /** The batch goes on to the next step. */
  | { readonly type: 'accept' }
  | Refusal
  | Wait
  /** The batch repeats a stored one, and gets its position. */
  | { readonly type: 'stored'; readonly batch: Omit<Appended, 'duplicate'> }
  /** The batch repeats one in flight, and gets its result. */
  | { readonly type: 'join'; readonly pending: PendingAppend }

/** A step that throws refuses the batch with that error. */
export type Step<A, P> = (append: A, parts: P, admission: Pick<Admission, 'behindEarlier' | 'propose'>) => Verdict

export const ACCEPT: Verdict = { type: 'accept' }

export function refuseIf(error: MillraceError | undefined): Verdict {
  return error === undefined ? ACCEPT : { type: 'refuse', error }
}

/** Wraps an append's callbacks, so that `end` is called before either of them. */
export function endingFirst(end: () => void, done: AppendDone): AppendDone {
  return {
    stored: place => {
      end()
      done.stored(place)
    },
    failed: error => {
      end()
      done.failed(error)
    },
  }
}

export interface ProposalListener {
  /** Called in the turn of the event loop in which a batch with records was proposed. */
  recordsProposed(baseOffset: number, batch: AppendBatch): void
}

/** The wait of one batch, and the later batches of its producer. */
interface Held<A> {
  readonly over: Promise<void>
  readonly behind: A[]
}

export class Admission<A extends Append = Append, P = unknown> {
  readonly #replica: CoreReplica
  readonly #steps: readonly Step<A, P>[]
  readonly #parts: P
  readonly #listener: ProposalListener
  /** By producer. */
  readonly #held = new Map<string, Held<A>>()
  readonly #leaderGone = (reason: string): MillraceError => notLeading(this.#replica.handle, this.#replica.name, reason)

  /** @param parts what the steps need of the partition */
  constructor(replica: CoreReplica, steps: readonly Step<A, P>[], parts: P, listener: ProposalListener) {
    this.#listener = listener
    this.#replica = replica
    this.#steps = steps
    this.#parts = parts
  }

  admit(append: A): void {
    const { done: doneBefore } = append
    const verdict = this.#decide(append)
    const { done } = append
    switch (verdict.type) {
      case 'accept':
        invariants?.check(!this.#held.has(append.producer), 'no batch overtakes a waiting batch of its producer')
        this.propose(append)
        return
      case 'refuse':
        this.#refuse(verdict, done)
        return
      case 'thrown':
        done.failed(verdict.error)
        return
      case 'wait':
        invariants?.check(
          done === doneBefore && append.batch === append.sent,
          'a batch that waits has reserved nothing',
        )
        this.#hold(append, verdict)
        return
      case 'stored':
        invariants?.reached('a retry finds its batch stored')
        done.stored({ ...verdict.batch, duplicate: true })
        return
      case 'join':
        invariants?.reached('a retry finds its batch in flight')
        if (!verdict.pending.join(done)) done.failed(tooManyWaiting())
        return
    }
  }

  /** Makes a batch wait while an earlier batch of its producer waits. */
  behindEarlier(producer: string): Verdict {
    const held = this.#held.size === 0 ? undefined : this.#held.get(producer)
    if (held === undefined) return ACCEPT
    invariants?.reached('a batch waits behind one of its producer')
    return { type: 'wait', over: held.over }
  }

  /** Proposes a batch without any check. */
  propose({ sent, batch, producer, done, identified }: Append): void {
    const replica = this.#replica
    try {
      batch.precede?.()
    } catch (error) {
      done.failed(error)
      return
    }
    const pending = new PendingAppend(batch, producer, done, this.#leaderGone, sent, identified?.ids)
    const result = replica.handle.propose(
      {
        kind: batch.isCommand === true ? FrameKind.command : FrameKind.records,
        codec: batch.codec,
        recordCount: batch.count,
        producerId: batch.producer?.id ?? batch.mark?.producerId ?? NO_PRODUCER,
        producerEpoch: batch.producer?.epoch ?? batch.mark?.producerEpoch ?? 0,
        sequence: batch.producer?.sequence ?? batch.mark?.sequence ?? 0,
        payload: batch.payload,
        payloadCrc: batch.payloadCrc,
        payloadOwned: batch.payloadOwned === true,
      },
      pending,
    )
    if (result.type !== 'accepted') {
      done.failed(droppedProposal(replica.handle, replica.name, result))
      return
    }
    replica.machine.accepted(pending, result.index, result.baseOffset)
    if (batch.isCommand !== true) this.#listener.recordsProposed(result.baseOffset, batch)
  }

  /** The first verdict other than `accept`, if there is one. */
  #decide(append: A): Verdict | { readonly type: 'thrown'; readonly error: unknown } {
    const steps = this.#steps
    try {
      for (let i = 0; i < steps.length; i++) {
        const verdict = steps[i]!(append, this.#parts, this)
        if (verdict.type !== 'accept') return verdict
      }
      return ACCEPT
    } catch (error) {
      return { type: 'thrown', error }
    }
  }

  #hold(append: A, { over, release }: Wait): void {
    const { producer, done } = append
    const earlier = this.#held.get(producer)
    if (earlier !== undefined) {
      // The step returns this promise again when the batch is next in line, so its error is not lost.
      over.catch(() => undefined)
      const { behind } = earlier
      if (behind.length < LIMITS.producerRememberedBatches) behind.push(append)
      else done.failed(new MillraceError('THROTTLED', `${behind.length} batches of the producer wait, the limit`))
      return
    }
    const behind: A[] = []
    if (producer !== '') this.#held.set(producer, { over, behind })
    const resume = (first: () => void): void => {
      this.#held.delete(producer)
      first()
      release?.()
      for (const later of behind) this.admit(later)
    }
    over.then(
      () => resume(() => this.admit(append)),
      (error: unknown) => resume(() => done.failed(error)),
    )
  }

  /** Fails the append as soon as the refusal is certain. */
  #refuse({ error, cause, confirm }: Refusal, done: AppendDone): void {
    const replica = this.#replica
    if (cause !== undefined) {
      if (!cause.refuseAfter(error, done)) done.failed(tooManyWaiting())
    } else if (confirm === undefined) {
      done.failed(error)
    } else {
      const lost = (reason: unknown): void => done.failed(this.#leaderGone(String(reason)))
      ownReadIndex(replica.handle, replica.term).then(index => {
        if (index !== undefined) done.failed(error)
        else if (!replica.leading) lost('there was an election')
        else done.failed(new MillraceError('NO_LEADER', `${replica.name} had an election meanwhile`))
      }, lost)
    }
  }
}

function tooManyWaiting(): MillraceError {
  return new MillraceError('THROTTLED', 'too many requests wait for the same batch')
}
