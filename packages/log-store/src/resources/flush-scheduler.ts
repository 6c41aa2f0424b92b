/**
 * Limits how many flushes use the disk concurrently. Waiting flush tasks start in FIFO order, urgent ones first. Each
 * flush writes everything queued until then, so writes are batched while other flushes run, and no timer is needed.
 *
 * Invariant: a task is at most once in one of the states waiting, running and paused. The first flush starts in a
 * microtask, so that it includes everything that a caller submits synchronously.
 */
import { queueMicrotask } from '@millrace/record/real-timers'

export interface FlushTask {
  /** Writes the task's pending data. Must not reject: the task handles its own failures. */
  flush(): Promise<void>
  /** Whether the flush task has data left to write. Checked after each flush. */
  readonly dirty: boolean
  /**
   * Whether the flush task skips ahead of normal ones. With many Raft groups it would otherwise wait for seconds.
   * Default: false.
   */
  readonly urgent?: boolean
  /** Whether the flush is no longer needed, so that it need not wait for free disk space. Default: false. */
  readonly isAbandoned?: boolean
}

interface QueuedFlush {
  readonly task: FlushTask
  readonly start: () => void
}

export class FlushScheduler {
  /** Additional concurrent flushes allowed while journal checkpoints are overdue. */
  extraSlots = 0
  readonly #urgent: QueuedFlush[] = []
  readonly #waiting: QueuedFlush[] = []
  readonly #known = new Set<FlushTask>()
  readonly #running = new Map<FlushTask, number>()
  readonly #slots: number
  readonly #nowMs: () => number
  #pumpQueued = false

  constructor(slots: number, nowMs: () => number) {
    this.#slots = slots
    this.#nowMs = nowMs
  }

  /** Requests a flush. Does nothing if the task is already queued or running. */
  request(task: FlushTask): void {
    if (this.#known.has(task)) return
    this.#known.add(task)
    this.#enqueue({ task, start: () => void task.flush().finally(() => this.#finished(task)) })
  }

  /**
   * Releases a running flush's concurrency slot until `wait` resolves, then queues for a new one. A flush that runs
   * without a slot, as it may while the store opens, gets none, since nothing would release it.
   */
  async pause(task: FlushTask, wait: Promise<void>): Promise<void> {
    const hadSlot = this.#running.delete(task)
    if (hadSlot) this.#queuePump()
    await wait
    if (!hadSlot) return
    await new Promise<void>(start => this.#enqueue({ task, start }))
  }

  /** Number of running or queued flush tasks other than the caller. */
  get competitors(): number {
    return this.#known.size - 1
  }

  /** Milliseconds since the oldest running flush started; 0 if none is running. */
  stuckMs(): number {
    const [oldest] = this.#running.values()
    return oldest === undefined ? 0 : this.#nowMs() - oldest
  }

  #enqueue(queued: QueuedFlush): void {
    const queue = queued.task.urgent === true ? this.#urgent : this.#waiting
    queue.push(queued)
    this.#queuePump()
  }

  #queuePump(): void {
    if (this.#pumpQueued) return
    this.#pumpQueued = true
    queueMicrotask(() => this.#pump())
  }

  #pump(): void {
    this.#pumpQueued = false
    while (this.#running.size < this.#slots + this.extraSlots) {
      const queued = this.#urgent.shift() ?? this.#waiting.shift()
      if (queued === undefined) return
      this.#running.set(queued.task, this.#nowMs())
      queued.start()
    }
  }

  #finished(task: FlushTask): void {
    this.#running.delete(task)
    this.#known.delete(task)
    if (task.dirty) this.request(task)
    this.#pump()
  }
}
