/**
 * Applies committed entries to the state machine in log order, each once, skipping those that its state already covers.
 * After a frame fails to apply, nothing more is applied until an operator abandons that frame or the state is replaced.
 */
import type { ApplyTask, LogIndex } from '@millrace/raft-core'
import { FRAME_VERSION, type Frame, FrameKind } from '@millrace/record'
import { type EntryPayload, isKnownKind, isSealed } from '../group/entry-frame.ts'
import type { AppliedPosition } from '../group/machine-snapshots.ts'
import type { StateMachine } from '../group/state-machine.ts'

/** The result of one apply task. */
export interface AppliedBatch {
  readonly task: ApplyTask<EntryPayload>
  /** The frames passed to the state machine, excluding those that its state already covered. */
  readonly frames: readonly Frame[]
  /** The state machine's results, one per frame; undefined if no frame has a result. */
  readonly results: readonly unknown[] | undefined
  /** All configuration frames of the apply task, including those that the state already covered. */
  readonly configurations: readonly Frame[]
}

/** A frame that the state machine failed to apply, possibly after partial changes. */
export interface FailedFrame {
  readonly frame: Frame
  readonly reason: string
}

export class GroupApplier {
  readonly #machine: StateMachine
  readonly #tasks: ApplyTask<EntryPayload>[] = []
  /** The state's applied position when the Raft group was opened or a snapshot was installed. */
  #opened: AppliedPosition
  #applied: LogIndex
  #checkpointed: LogIndex
  #checkpointing: Promise<void> = Promise.resolve()
  /** Settles when the state has been replaced. The log reset may still be pending. */
  #restored: Promise<unknown> = Promise.resolve()
  #restoring = false
  #missing: boolean
  #failure: FailedFrame | undefined

  /** @param missing whether the state machine has lost its state, so that nothing is applied until `replace` */
  constructor(machine: StateMachine, applied: LogIndex, missing = false) {
    this.#machine = machine
    this.#missing = missing
    this.#opened = machine.applied
    this.#applied = applied
    this.#checkpointed = machine.applied.index
  }

  get applied(): LogIndex {
    return this.#applied
  }

  get hasWork(): boolean {
    return this.#tasks.length > 0 && !this.restoring && this.#failure === undefined
  }

  /** The frame after `applied`, if it cannot be applied. */
  get failure(): FailedFrame | undefined {
    return this.#failure
  }

  /** Whether entries were applied since the last checkpoint, and one can be written now. */
  get checkpointDue(): boolean {
    return this.#applied > this.#checkpointed && !this.restoring && this.#failure === undefined
  }

  /** Index covered by the newest checkpoint. The state machine no longer needs the log up to here. */
  get checkpointed(): LogIndex {
    return this.#checkpointed
  }

  /** Whether apply is suspended because the state is missing or being replaced. */
  get restoring(): boolean {
    return this.#restoring || this.#missing
  }

  /** Whether the state machine has no usable state. */
  get missing(): boolean {
    return this.#missing
  }

  /** Whether a snapshot is replacing the state right now. */
  get replacing(): boolean {
    return this.#restoring
  }

  add(task: ApplyTask<EntryPayload>): void {
    this.#tasks.push(task)
  }

  /**
   * Applies the oldest queued task.
   *
   * @returns undefined if there is no work; `failed` if a frame cannot be applied, in which case the task stays queued
   * @throws the state machine's error if it does not support skipping entries
   */
  applyNext(): AppliedBatch | 'failed' | undefined {
    if (!this.hasWork) return undefined
    const task = this.#tasks[0]!
    const frames = this.#unseen(task)
    let results: readonly unknown[] | undefined
    try {
      results = this.#apply(frames)
    } catch (error) {
      this.#fail(frames, error)
      return 'failed'
    }
    this.#tasks.shift()
    this.#applied = Math.max(this.#applied, task.entries[task.entries.length - 1]?.index ?? 0)
    return { task, frames, results, configurations: configurationsIn(task) }
  }

  /** Skips abandoned entries up to `position`. All earlier entries must have been applied. */
  passLost(position: AppliedPosition & { readonly nextOffset: number }, givenUpAt: LogIndex): void {
    if (this.restoring || this.hasWork) throw new Error(`entries before ${position.index} are to be applied`)
    this.#machine.passLost?.(position, givenUpAt)
    this.#failure = undefined
    this.#opened = { index: position.index, term: position.term }
    this.#applied = position.index
  }

  checkpoint(): Promise<void> {
    this.#checkpointing = this.#machine.checkpoint().then(({ index }) => {
      this.#checkpointed = Math.max(this.#checkpointed, index)
    })
    return this.#checkpointing
  }

  /**
   * Waits for any checkpoint in progress, replaces the state with `restore`, and then calls `reset` for the log.
   * Entries that the new state covers are not applied again. Never settles if the log store has halted.
   *
   * @throws the error of either callback, which leaves the state unusable
   */
  async replace(restore: () => Promise<AppliedPosition>, reset: () => Promise<void>): Promise<void> {
    // Wait for any checkpoint or restore in progress, whether or not it succeeds.
    const others = [this.#checkpointing, this.#restored].map(other => other.catch(() => undefined))
    this.#restoring = true
    this.#missing = true
    this.#failure = undefined
    const restored = Promise.all(others).then(restore)
    this.#restored = restored
    try {
      const position = await restored
      await reset()
      this.#opened = position
      this.#applied = Math.max(this.#applied, position.index)
      this.#checkpointed = Math.max(this.#checkpointed, position.index)
      this.#missing = this.#restored !== restored
    } finally {
      this.#restoring = this.#restored !== restored
    }
  }

  /**
   * Closes the state machine after any checkpoint or restore in progress. Does not wait for the log, which never
   * responds after a disk failure.
   */
  async close(): Promise<void> {
    // A failure of the checkpoint or the snapshot is reported to its caller.
    await this.#checkpointing.catch(() => undefined)
    await this.#restored.catch(() => undefined)
    await this.#machine.close()
  }

  #apply(frames: readonly Frame[]): readonly unknown[] | undefined {
    const unknownAt = frames.findIndex(({ header }) => !isKnownKind(header.kind))
    const known = unknownAt === -1 ? frames : frames.slice(0, unknownAt)
    const results = known.length === 0 ? undefined : this.#machine.apply(known)
    if (unknownAt !== -1) throw unknownKind(frames[unknownAt]!)
    return results
  }

  /**
   * Records which frame failed to apply.
   * @throws `error` unless it is due to a single frame that an operator could abandon
   */
  #fail(frames: readonly Frame[], error: unknown): void {
    const frame = frames.find(({ header }) => header.index > this.#machine.applied.index)
    if (frame === undefined || this.#machine.passLost === undefined) throw error
    this.#failure = { frame, reason: error instanceof Error ? error.message : String(error) }
    this.#applied = frame.header.index - 1
  }

  #unseen(task: ApplyTask<EntryPayload>): readonly Frame[] {
    const frames: Frame[] = []
    for (const { index, payload } of task.entries) {
      if (!isSealed(payload)) throw new Error(`entry ${index} was committed unsealed`)
      if (index <= this.#opened.index) this.#checkSeen(payload)
      else frames.push(payload)
    }
    return frames
  }

  #checkSeen({ header }: Frame): void {
    if (header.index !== this.#opened.index || header.term === this.#opened.term) return
    // A filler need not have the term of the entry that it has replaced.
    if (header.kind === FrameKind.filler) return
    throw new Error(
      `state was built from index ${header.index} of term ${this.#opened.term}, committed is term ${header.term}`,
    )
  }
}

function configurationsIn({ entries }: ApplyTask<EntryPayload>): readonly Frame[] {
  const configurations: Frame[] = []
  for (const { payload } of entries) {
    if (isSealed(payload) && payload.header.kind === FrameKind.configuration) configurations.push(payload)
  }
  return configurations
}

function unknownKind({ header: { kind, index } }: Frame): Error {
  return new Error(
    `frame ${index} is of kind ${kind}, which this version (frame format ${FRAME_VERSION}) cannot apply: start a version that knows kind ${kind}`,
  )
}
