/** The queue of one Raft group's writes, and which of them are written together. */
import type { LogWrite, WriteDone } from '../contract/log-store.ts'

export interface QueuedWrite {
  readonly kind: 'write'
  readonly write: LogWrite
  readonly bytes: number
  readonly done: WriteDone
  /** False while this write's term and vote are still being written to the vote file. */
  ballotDurable: boolean
}

export interface QueuedChange {
  readonly kind: 'change'
  /** Runs a queued log operation other than a write, such as a trim. Returns false if it could not be made durable. */
  readonly run: () => Promise<boolean>
  readonly done: () => void
  /** Called if the log stops before the operation is done. */
  readonly stopped: (reason: Error) => void
}

export function isReady(operation: QueuedWrite | QueuedChange): boolean {
  return operation.kind === 'change' || operation.ballotDurable
}

/** The first writes of the queue that fit into one round. */
export function nextRound(queue: readonly (QueuedWrite | QueuedChange)[], roundBytesMax: number): QueuedWrite[] {
  const batch: QueuedWrite[] = []
  let next: number | undefined
  let bytes = 0
  for (const queued of queue) {
    if (queued.kind !== 'write' || !queued.ballotDurable) break
    const first = queued.write.frames[0]?.header.index
    if (first !== undefined) {
      bytes += queued.bytes
      if (next !== undefined && (first !== next || bytes > roundBytesMax)) break
      next = first + queued.write.frames.length
    }
    batch.push(queued)
  }
  return batch
}

export function changesSegments(operation: QueuedWrite | QueuedChange): boolean {
  return operation.kind === 'change' || operation.write.frames.length > 0
}

/** Dequeues the leading log writes that have no frames and whose term and vote are already stored. */
export function takeReadyWithoutFrames(queue: (QueuedWrite | QueuedChange)[]): QueuedWrite[] {
  const end = queue.findIndex(operation => !isReady(operation) || changesSegments(operation))
  return queue.splice(0, end === -1 ? queue.length : end) as QueuedWrite[]
}

/** The lowest index that the queue writes; Infinity if it has no frames. */
export function firstQueuedIndex(queue: readonly (QueuedWrite | QueuedChange)[]): number {
  let lowest = Number.POSITIVE_INFINITY
  for (const queued of queue) {
    const first = queued.kind === 'write' ? queued.write.frames[0] : undefined
    if (first !== undefined) lowest = Math.min(lowest, first.header.index)
  }
  return lowest
}
