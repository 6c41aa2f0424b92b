/**
 * Checkpoints the state machines periodically and at shutdown. Raft groups are batched, so that the state store can
 * sync once for many of them.
 */

import type { Clock } from '../base/clock.ts'
import type { NodeEvent } from '../base/node-event.ts'
import type { GroupReplica } from '../replica/group-replica.ts'

/** Maximum time for which checkpoints are postponed while the disk is slow. */
const POSTPONED_MS_MAX = 600_000
/** Number of Raft groups checkpointed concurrently. */
const BATCH_SIZE = 256

export interface CheckpointScheduleOptions {
  readonly clock: Clock
  readonly intervalMs: number
  readonly replicas: () => Iterable<GroupReplica>
  /**
   * Whether to postpone checkpoints because the disk is slow: the state store may block the process while it writes.
   */
  readonly isDiskSlow: () => boolean
  readonly report: (event: NodeEvent) => void
}

export class CheckpointSchedule {
  readonly #options: CheckpointScheduleOptions
  #timer: { cancel(): void } | undefined
  #running: Promise<void> = Promise.resolve()
  #stopped = false
  #lastRoundMs: number

  constructor(options: CheckpointScheduleOptions) {
    this.#options = options
    this.#lastRoundMs = options.clock.monotonicMs()
  }

  start(): void {
    if (this.#stopped) return
    this.#timer = this.#options.clock.setTimer(this.#options.intervalMs, () => {
      this.#running = this.#round()
      void this.#running.then(() => this.start())
    })
  }

  /** Resolves when no checkpoint is being written any more. */
  async stop(): Promise<void> {
    this.#stopped = true
    this.#timer?.cancel()
    await this.#running
  }

  async #round(): Promise<void> {
    const { clock, isDiskSlow } = this.#options
    if (isDiskSlow() && clock.monotonicMs() - this.#lastRoundMs < POSTPONED_MS_MAX) return
    await checkpointAll([...this.#options.replicas()], this.#options.report, () => this.#stopped)
    this.#lastRoundMs = clock.monotonicMs()
  }
}

/** @param stopped checked between batches of checkpoints; if true, the remaining ones are skipped */
export async function checkpointAll(
  replicas: readonly GroupReplica[],
  report: (event: NodeEvent) => void,
  stopped: () => boolean = () => false,
): Promise<void> {
  for (let at = 0; at < replicas.length && !stopped(); at += BATCH_SIZE) {
    await Promise.all(replicas.slice(at, at + BATCH_SIZE).map(replica => checkpoint(replica, report)))
  }
}

/** A checkpoint that fails is reported and tried again later: the log still holds its entries. */
async function checkpoint(replica: GroupReplica, report: (event: NodeEvent) => void): Promise<void> {
  if (replica.halted !== undefined || !replica.applier.checkpointDue) return
  try {
    await replica.applier.checkpoint()
  } catch (error) {
    report({ level: 'warn', group: replica.group, message: `checkpoint failed: ${String(error)}` })
  }
}
