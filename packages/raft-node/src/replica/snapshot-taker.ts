/**
 * Takes a replica's snapshots, on request or when an entry or byte threshold is reached. One at a time, from a view
 * that does not change while entries are applied.
 *
 * The counters keep running while a snapshot is written, and if another is due, it starts as soon as the current one
 * ends.
 */
import type { SnapshotInfo } from '@millrace/log-store'
import type { Frame } from '@millrace/record'
import type { MachineSnapshots } from '../group/machine-snapshots.ts'
import { writeSnapshot } from '../snapshots/snapshot-content.ts'
import type { GroupReplica } from './group-replica.ts'

/** Backoff after a failed snapshot, for example on a full disk. */
const RETRY_MS = 10_000

export class SnapshotTaker {
  readonly #replica: GroupReplica
  readonly #machine: MachineSnapshots
  #entries = 0
  #bytes = 0
  #building: Promise<unknown> | undefined
  #notBeforeMs = 0
  #closed = false

  constructor(replica: GroupReplica, machine: MachineSnapshots) {
    this.#replica = replica
    this.#machine = machine
  }

  /** Counts applied entries, and takes a snapshot if a threshold is reached. */
  applied(frames: readonly Frame[]): void {
    this.#entries += frames.length
    for (const frame of frames) this.#bytes += frame.bytes.length
    this.#takeIfDue()
  }

  /**
   * Takes a snapshot of the applied state.
   *
   * @returns the new snapshot, or an existing one that is as recent
   * @throws Error if the state or its configuration is unavailable, or the store fails
   */
  async take(): Promise<SnapshotInfo> {
    while (this.#building !== undefined) await this.#building.catch(() => undefined)
    return await this.#build()
  }

  /** Stops taking snapshots, and resolves when none is being written. */
  async close(): Promise<void> {
    this.#closed = true
    await this.#building?.catch(() => undefined)
  }

  #takeIfDue(): void {
    const { applier, services } = this.#replica
    const { clock, snapshots } = services
    const { snapshotEntries, snapshotBytes } = snapshots.limits
    const due = this.#entries >= snapshotEntries || this.#bytes >= snapshotBytes
    if (!due || this.#building !== undefined || this.#closed || clock.monotonicMs() < this.#notBeforeMs) return
    if (applier.restoring) return
    this.#build().catch((error: unknown) => {
      this.#notBeforeMs = clock.monotonicMs() + RETRY_MS
      this.#replica.report('warn', `a snapshot failed: ${String(error)}`)
    })
  }

  #build(): Promise<SnapshotInfo> {
    const counted = { entries: this.#entries, bytes: this.#bytes }
    this.#entries = 0
    this.#bytes = 0
    const building = this.#write().then(
      ({ info, written }) => {
        this.#building = undefined
        this.#replica.snapshots.taken(info, written)
        this.#takeIfDue()
        return info
      },
      (error: unknown) => {
        this.#building = undefined
        this.#entries += counted.entries
        this.#bytes += counted.bytes
        throw error
      },
    )
    this.#building = building
    return building
  }

  /** Writes a snapshot. `written` is false if an equally recent one already existed. */
  async #write(): Promise<{ info: SnapshotInfo; written: boolean }> {
    const { applier, snapshots } = this.#replica
    const { store } = this.#machine
    if (applier.restoring) throw new Error('the state is being replaced by a snapshot of another replica')
    const view = this.#machine.view()
    try {
      const newest = store.list()[0]
      if (newest !== undefined && newest.index >= view.applied.index) return { info: newest, written: false }
      const head = await snapshots.headAt(view.applied.index)
      if (head === undefined) throw new Error(`the configuration at index ${view.applied.index} is not known here`)
      return { info: await writeSnapshot(store, head, view.content()), written: true }
    } finally {
      view.release()
    }
  }
}
