/**
 * Hands committed entries to the state machine, in log order, each once: what the state already holds when the group is
 * opened is skipped. Nothing is applied after a frame that cannot be, until an operator gives it up or the state is replaced.
 */
import type { ApplyTask, LogIndex } from '@millrace/raft-core'
import { FRAME_VERSION, type Frame, FrameKind } from '@millrace/record'
import { type EntryPayload, isKnownKind, isSealed } from '../group/entry-frame.ts'
import type { AppliedPosition, StateMachine } from '../group/state-machine.ts'

/** A task that has been applied. */
export interface AppliedBatch {
  readonly task: ApplyTask<EntryPayload>
  /** The frames that the state machine was given: without those that its state held already. */
  readonly frames: readonly Frame[]
  /** What the state machine returned, one per frame; undefined where no frame has a result. */
  readonly results: readonly unknown[] | undefined
  /** Every configuration in the task, also where the state held it already. */
  readonly configurations: readonly Frame[]
}

/** A frame that the state machine could not apply. Its state may hold a part of it. */
export interface FailedFrame {
  readonly frame: Frame
  readonly reason: string
}

export class GroupApplier {
  readonly #machine: StateMachine
  readonly #tasks: ApplyTask<EntryPayload>[] = []
  /** What the state held when the group was opened, or when a snapshot replaced it. */
  #opened: AppliedPosition
  #applied: LogIndex
  #checkpointed: LogIndex
  #checkpointing: Promise<void> = Promise.resolve()
  /** Settles when the state has been replaced; the log may still follow. */
  #restored: Promise<unknown> = Promise.resolve()
  #restoring = false
  #missing: boolean
  #failure: FailedFrame | undefined

  /** @param missing nothing is applied until `replace` brings the state */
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

  /** Something was applied that no checkpoint covers. */
  get checkpointDue(): boolean {
    return this.#applied > this.#checkpointed && !this.restoring && this.#failure === undefined
  }

  /** What the newest checkpoint covers: the log need not hold it for this state any more. */
  get checkpointed(): LogIndex {
    return this.#checkpointed
  }

  /** The state is being replaced, or missing: nothing is applied meanwhile. */
  get restoring(): boolean {
    return this.#restoring || this.#missing
  }

  /** There is no state to apply anything to. */
  get missing(): boolean {
    return this.#missing
  }

  /** The state is being replaced at this moment. */
  get replacing(): boolean {
    return this.#restoring
  }

  add(task: ApplyTask<EntryPayload>): void {
    this.#tasks.push(task)
  }

  /**
   * Applies the oldest task.
   *
   * @returns undefined where there is none; `failed` where it has a frame that cannot be applied, and stays the oldest
   * @throws the error of a state machine that cannot pass over entries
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

  /** Entries up to `position` will never come. Only while nothing is to be applied before them. */
  passLost(position: AppliedPosition & { readonly nextOffset: number }, givenUpAt: LogIndex): void {
    if (this.restoring || this.hasWork) throw new Error(`entries before ${position.index} are to be applied`)
    this.#machine.passLost?.(position, givenUpAt)
    this.#failure = undefined
    this.#opened = { index: position.index, term: position.term }
    this.#applied = position.index
  }

  /** Has the state machine write a checkpoint. */
  checkpoint(): Promise<void> {
    this.#checkpointing = this.#machine.checkpoint().then(({ index }) => {
      this.#checkpointed = Math.max(this.#checkpointed, index)
    })
    return this.#checkpointing
  }

  /**
   * Has `restore` replace the state, when no checkpoint is being written, and then `reset` the log. What the state holds
   * then is not applied again. Never settles where the log does not answer any more.
   *
   * @throws what they throw; the state is unusable then
   */
  async replace(restore: () => Promise<AppliedPosition>, reset: () => Promise<void>): Promise<void> {
    // Another one may be under way: it ends first, successful or not.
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
   * Closes the state machine, after the checkpoint or the snapshot that it may be busy with. Does not wait for the log: one
   * whose disk has failed answers nothing any more.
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

  /** @throws the error, where it is not that of one frame which could be given up */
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
