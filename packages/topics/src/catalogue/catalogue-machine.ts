/**
 * The catalogue as a state machine: applies its commands and notifies a listener of changes. The listener opens and
 * closes this node's replicas, outside of apply.
 */
import type { SnapshotStore } from '@millrace/log-store'
import type { LeadershipEvent } from '@millrace/raft-node'
import type { Frame } from '@millrace/record'
import { FrameKind, framePayload } from '@millrace/record'
import type { StateChanges } from '../checkpoints/checkpoint-writer.ts'
import { CheckpointedMachine } from '../checkpoints/checkpointed-machine.ts'
import type { StateEntry, StateStore, StoredState } from '../checkpoints/state-store.ts'
import { decodeCatalogue, encodeAll, encodeEntry, entryKey } from './catalogue-checkpoint.ts'
import { decodeCommand, type NodeChanges } from './catalogue-command.ts'
import type { CatalogueKey, CatalogueResult } from './catalogue-result.ts'
import { CatalogueState } from './catalogue-state.ts'

export const CATALOGUE_GROUP = 0
/**
 * Id of a Raft group that restored nodes bootstrap to verify that all of them run and come from the same backup. Larger
 * than any id that a catalogue assigns.
 */
export const RESTORE_GROUP: number = Number.MAX_SAFE_INTEGER

export interface CatalogueMachineOptions {
  readonly stateStore: StateStore
  readonly stored?: StoredState | undefined
  /** Where the log begins. Earlier state must be in `stored`. */
  readonly base: { readonly index: number }
  /** Without a snapshot store, other replicas can get the state only from the log. */
  readonly snapshotStore?: SnapshotStore
  /**
   * Called after a batch of entries was applied, and after a snapshot has replaced the state. Runs within the node's
   * turn, so it must be short and must not throw.
   */
  readonly onApplied: () => void
  readonly onLeadership: (leading: boolean) => void
  /** Called when an operator's change of a node was applied, before `onApplied` and under the same rules. */
  readonly onNodeUpdated?: (node: number, changes: NodeChanges) => void
}

/** The catalogue takes snapshots at the applied index and trims its log up to them. */
export class CatalogueMachine extends CheckpointedMachine {
  readonly #options: CatalogueMachineOptions
  /** Entries that have changed since the last checkpoint, by checkpoint key. */
  #changed = new Map<string, CatalogueKey>()
  #state: CatalogueState

  /** @throws InvariantError when neither the checkpoint nor the log has the beginning of the catalogue */
  constructor(options: CatalogueMachineOptions) {
    super({ ...options, group: CATALOGUE_GROUP, name: 'catalogue', snapshotKind: 'applied' })
    this.#options = options
    this.#state = this.#stateOf(options.stored)
  }

  /** The catalogue's state. Installing a snapshot replaces this object. */
  get state(): CatalogueState {
    return this.#state
  }

  override stateEntries(): readonly StateEntry[] {
    return encodeAll(this.state)
  }

  override leadership(event: LeadershipEvent): void {
    this.#options.onLeadership(event.type === 'started')
  }

  protected override appliedBatch(): void {
    this.#options.onApplied()
  }

  protected override replaceState(stored: StoredState | undefined): void {
    const state = this.#stateOf(stored)
    this.#changed.clear()
    this.#state = state
  }

  protected override replaced(): void {
    this.#options.onApplied()
  }

  protected override applyFrame(frame: Frame): CatalogueResult | undefined {
    const { kind, index, timestamp } = frame.header
    switch (kind) {
      case FrameKind.noop:
      case FrameKind.configuration:
        return undefined
      case FrameKind.command: {
        const command = decodeCommand(framePayload(frame))
        const result = this.state.apply(command, { index, timestamp })
        if (command.type === 'updateNode' && result.type === 'registered')
          this.#options.onNodeUpdated?.(command.node, command.changes)
        return result
      }
      default:
        throw this.broken(frame, `is of kind ${kind}, which needs newer software`)
    }
  }

  protected override takeChanges(): Omit<StateChanges, 'applied'> {
    const changed = this.#changed
    this.#changed = new Map()
    const puts: StateEntry[] = []
    const deletes: Uint8Array[] = []
    for (const key of changed.values()) {
      const entry = encodeEntry(this.state, key)
      if (entry === undefined) deletes.push(entryKey(key))
      else puts.push(entry)
    }
    const retain = (): void => {
      for (const [id, key] of changed) this.#changed.set(id, key)
    }
    return { puts, deletes, retain }
  }

  #stateOf(stored: StoredState | undefined): CatalogueState {
    const contents = stored === undefined ? undefined : decodeCatalogue(stored.entries)
    return new CatalogueState(contents, key => this.#changed.set(hex(key), key))
  }
}

function hex(key: CatalogueKey): string {
  return Buffer.from(entryKey(key)).toString('hex')
}
