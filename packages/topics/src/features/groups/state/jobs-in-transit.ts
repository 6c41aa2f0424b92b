/**
 * The acknowledged jobs of a partition whose results have not all reached their targets. Such a job has not ended.
 *
 * This is an index of the outbox, and is not replicated: a leader removes a job when the target responds, and the other
 * replicas when they apply the entry that records the response. A new leader may therefore list a job again until it
 * has queried the target.
 */
import type { AcknowledgedJob } from './consumer-change.ts'

/** The jobs in transit of one consumer group, by offset. */
export type GroupTransit = ReadonlyMap<number, Pick<AcknowledgedJob, 'fence' | 'lock'>>

export const NO_TRANSIT: GroupTransit = new Map()

interface GroupJobs {
  /**
   * Jobs in transit, by offset. After a seek, two deliveries of a record may share a map entry, which has the later
   * fence.
   */
  readonly jobs: Map<number, { readonly fence: number; readonly lock: number; items: number }>
  bytes: number
}

export class JobsInTransit {
  readonly #groups = new Map<number, GroupJobs>()
  #version = Symbol()

  /**
   * A value for change detection, replaced whenever a job stops being in transit. It is a symbol so that a rebuilt
   * table never matches an old value.
   */
  get version(): symbol {
    return this.#version
  }

  /** A consumer group's jobs in transit. Valid until a job is added or removed. */
  of(group: number): GroupTransit {
    return this.#groups.get(group)?.jobs ?? NO_TRANSIT
  }

  /** Memory used by the consumer group's undelivered outbox items. */
  bytesOf(group: number): number {
    return this.#groups.get(group)?.bytes ?? 0
  }

  /** Counts an item of the outbox. */
  add({ group, fence, offset, lock }: AcknowledgedJob, bytes: number): void {
    const known: GroupJobs = this.#groups.get(group) ?? { jobs: new Map(), bytes: 0 }
    this.#groups.set(group, known)
    known.jobs.set(offset, { fence, lock, items: (known.jobs.get(offset)?.items ?? 0) + 1 })
    known.bytes += bytes
  }

  /** Must be called once for each added outbox item, when it has arrived or was dropped. */
  remove({ group, offset }: AcknowledgedJob, bytes: number): void {
    const known = this.#groups.get(group)!
    known.bytes -= bytes
    if (--known.jobs.get(offset)!.items > 0) return
    known.jobs.delete(offset)
    if (known.jobs.size === 0) this.#groups.delete(group)
    this.#version = Symbol()
  }
}
