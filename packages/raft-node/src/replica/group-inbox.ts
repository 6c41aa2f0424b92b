/**
 * Queues one replica's work for its next turn: peer messages, responses released by completed writes, fetch results,
 * other inputs, and ticks. Refuses messages for another replica, or from a node that does not host their sender.
 *
 * The queues are emptied in place, because a replaced array would keep its frames until a full collection
 * (docs/decisions/0015-young-buffers.md).
 */
import { type AppendRequest, type Input, type Message, NONE } from '@millrace/raft-core'
import { type Frame, framePayload } from '@millrace/record'
import type { EntryPayload } from '../group/entry-frame.ts'
import { busyAnswer } from '../peers/busy-answer.ts'
import type { GroupMessage } from '../peers/transport.ts'
import type { GroupReplica } from './group-replica.ts'
import type { Responses } from './group-storage.ts'

/** Maximum peer messages that one Raft group handles per turn. */
const MESSAGES_PER_TURN_MAX = 512

/** Message types that peers must not send: they are local to a replica, or not exchanged by this version. */
const REFUSED_TYPES: ReadonlySet<Message['type']> = new Set([
  'storageAppended',
  'storageApplied',
  'snapshot',
  'propose',
  'transferLeader',
])

export class GroupInbox {
  readonly #replica: GroupReplica
  #messages: Message<Frame>[] = []
  #inputs: Input<EntryPayload>[] = []
  #released: Responses[] = []
  #ticks = 0
  #closed = false

  constructor(replica: GroupReplica) {
    this.#replica = replica
  }

  /** @returns why the message was refused, or undefined */
  receive(fromNode: number, received: GroupMessage): string | undefined {
    const { message } = received
    const { replicaId, places, stepper } = this.#replica
    if (REFUSED_TYPES.has(message.type)) return `messages of type ${message.type} are not accepted by this version`
    if (message.to !== replicaId && message.to !== NONE) return `it is for replica ${message.to}, here is ${replicaId}`
    if (!places.admits(message.from, fromNode)) {
      return `replica ${message.from} is on node ${places.nodeOf(message.from)}`
    }
    if (this.#closed || !stepper.forks.admits(received)) return undefined
    if (message.type === 'append' && !this.#reserveCapacity(message)) {
      this.#answerBusy(message)
      return undefined
    }
    // Appends carry no target replica id, so fill in this replica's.
    this.#add(this.#messages, message.to === NONE ? { ...message, to: replicaId } : message)
    return undefined
  }

  input(input: Input<EntryPayload>): void {
    this.#add(this.#inputs, input)
  }

  /** Queues the Raft responses that waited for a log write, which is now durable. */
  release(responses: Responses): void {
    this.#add(this.#released, responses)
  }

  tick(ticks: number): void {
    this.#ticks += ticks
    if (!this.#closed) this.#replica.requestTurn()
  }

  takeReleased(): readonly Responses[] {
    return this.#released.splice(0)
  }

  takeInputs(): readonly Input<EntryPayload>[] {
    return this.#inputs.splice(0)
  }

  takeTicks(): number {
    const taken = this.#ticks
    this.#ticks = 0
    return taken
  }

  /** Dequeues a bounded number of the oldest messages, and releases their inbound credit. */
  takeMessages(): readonly Message<Frame>[] {
    const taken = this.#takeMessages()
    for (const message of taken) if (message.type === 'append') this.#replica.credit.release(entryBytes(message))
    return taken
  }

  /** Drops all input queued for the replica, and ignores any added later. */
  close(): void {
    this.#closed = true
    for (const message of this.#messages) {
      if (message.type === 'append') this.#replica.credit.release(entryBytes(message))
    }
    this.#messages = []
    this.#inputs = []
    this.#released = []
  }

  /**
   * Reserves inbound credit for an AppendEntries request. Returns false without enough credit or disk space. Entries
   * without user data need no disk space check, since they may free space.
   */
  #reserveCapacity(append: AppendRequest<Frame>): boolean {
    const { credit, space } = this.#replica
    const bytes = entryBytes(append)
    const fits = space.fitsEntries(append, bytes) || this.#isControl(append)
    space.decided(bytes, fits)
    return fits && credit.take(bytes)
  }

  #isControl({ entries }: AppendRequest<Frame>): boolean {
    return entries.every(({ payload: frame }) => {
      if (frame === null) return true
      return this.#replica.contentOf({ ...frame.header, payload: framePayload(frame) }) === 'control'
    })
  }

  #answerBusy(append: AppendRequest<Frame>): void {
    const { group, replicaId, places, services } = this.#replica
    services.post(places.nodeOf(append.from), busyAnswer(group, replicaId, append))
    // Request a turn, because the queued response is sent only at the end of one.
    this.#replica.requestTurn()
  }

  #takeMessages(): readonly Message<Frame>[] {
    const taken = this.#messages.splice(0, MESSAGES_PER_TURN_MAX)
    if (this.#messages.length > 0) this.#replica.requestTurn()
    return taken
  }

  #add<T>(queue: T[], item: T): void {
    if (this.#closed) return
    queue.push(item)
    this.#replica.requestTurn()
  }
}

function entryBytes(append: AppendRequest<Frame>): number {
  let bytes = 0
  for (const entry of append.entries) bytes += entry.size
  return bytes
}
