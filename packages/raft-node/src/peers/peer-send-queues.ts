/**
 * Collects a turn's messages for each peer, and passes them to the transport once, after the turn's steps. An append
 * without entries only carries a new commit index, so it is delayed briefly in case the next append makes it redundant.
 *
 * The core emits messages for every input. Within a turn, consecutive appends of a Raft group are merged, and the last
 * of several acknowledgements or equal heartbeats replaces the others. So a turn with 64 proposals costs one message
 * and one response per follower.
 */
import type { AppendRequest, AppendResponse, Entry, Heartbeat } from '@millrace/raft-core'
import type { Frame } from '@millrace/record'
import type { GroupMessage, Transport } from './transport.ts'

/** Maximum frame bytes in a merged append. Larger appends from the core are not split. */
const APPEND_BYTES_MAX = 1024 * 1024
/** A frame of at least this size is sent alone: its receiver can keep it in the message that it came in, without a copy. */
export const ALONE_BYTES_MIN: number = 192 * 1024

interface PeerQueue {
  messages: GroupMessage[]
  /** Whether any queued message is more than a commit index update, and so must be sent in this turn. */
  urgent: boolean
  /** Entries of the last queued append, while further appends may be merged into it. */
  growing: Entry<Frame>[] | undefined
  growingBytes: number
}

export class PeerSendQueues {
  readonly #queues = new Map<number, PeerQueue>()

  post(node: number, message: GroupMessage): void {
    const queue = this.#queueOf(node)
    if (!isCommitUpdate(message)) queue.urgent = true
    const last = queue.messages[queue.messages.length - 1]
    if (last === undefined || last.group !== message.group || !merge(queue, last, message)) {
      queue.messages.push(message)
      queue.growing = undefined
    }
  }

  /**
   * Sends all queued messages to each peer that has an urgent one.
   *
   * @returns whether commit index updates remain queued
   */
  flush(transport: Transport): boolean {
    let waiting = false
    for (const [node, queue] of this.#queues) {
      if (queue.urgent) send(transport, node, queue)
      else if (queue.messages.length > 0) waiting = true
    }
    return waiting
  }

  /** Sends all queued messages, including delayed commit index updates. */
  flushAll(transport: Transport): void {
    for (const [node, queue] of this.#queues) if (queue.messages.length > 0) send(transport, node, queue)
  }

  #queueOf(node: number): PeerQueue {
    let queue = this.#queues.get(node)
    if (queue === undefined) {
      queue = { messages: [], urgent: false, growing: undefined, growingBytes: 0 }
      this.#queues.set(node, queue)
    }
    return queue
  }
}

function isCommitUpdate({ message }: GroupMessage): boolean {
  return message.type === 'append' && message.entries.length === 0
}

function send(transport: Transport, node: number, queue: PeerQueue): void {
  // A replaced array would keep its frames until a full collection (docs/decisions/0015-young-buffers.md).
  const messages = queue.messages.splice(0)
  queue.urgent = false
  queue.growing = undefined
  transport.send(node, messages)
}

/** Merges two consecutive messages of a Raft group if one message has the same effect. */
function merge(queue: PeerQueue, last: GroupMessage, next: GroupMessage): boolean {
  const a = last.message
  const b = next.message
  if (a.type === 'append' && b.type === 'append') return mergeAppends(queue, last.group, a, b)
  const superseded =
    a.type === 'heartbeat' && b.type === 'heartbeat'
      ? sameHeartbeat(a, b)
      : a.type === 'appendResponse' && b.type === 'appendResponse' && supersedes(a, b)
  if (superseded) {
    queue.messages[queue.messages.length - 1] = next
    return true
  }
  return false
}

/** Whether two heartbeats are identical, as when several ticks are stepped in one turn. */
function sameHeartbeat(a: Heartbeat, b: Heartbeat): boolean {
  return a.term === b.term && a.to === b.to && a.context === b.context && a.commit === b.commit
}

function supersedes(a: AppendResponse, b: AppendResponse): boolean {
  const accepted = !a.rejected && !b.rejected
  return accepted && a.term === b.term && a.from === b.from && a.to === b.to && a.index <= b.index
}

function mergeAppends(queue: PeerQueue, group: number, a: AppendRequest<Frame>, b: AppendRequest<Frame>): boolean {
  const lastEntry = a.entries[a.entries.length - 1]
  const lastTerm = lastEntry === undefined ? a.prevTerm : lastEntry.term
  const continues = b.prevIndex === a.prevIndex + a.entries.length && b.prevTerm === lastTerm
  if (!continues || a.term !== b.term || a.to !== b.to || a.from !== b.from || a.commit > b.commit) return false
  if (queue.growing === undefined) {
    queue.growing = [...a.entries]
    queue.growingBytes = bytesOf(a.entries)
  }
  const more = bytesOf(b.entries)
  if (queue.growingBytes + more > APPEND_BYTES_MAX || isAlone(a, b)) return false
  for (const entry of b.entries) queue.growing.push(entry)
  queue.growingBytes += more
  queue.messages[queue.messages.length - 1] = { group, message: { ...a, commit: b.commit, entries: queue.growing } }
  return true
}

/** Whether merging two appends would combine a single large frame, which is sent alone, with other entries. */
function isAlone(a: AppendRequest<Frame>, b: AppendRequest<Frame>): boolean {
  const isLarge = ({ entries }: AppendRequest<Frame>): boolean =>
    entries.length === 1 && entries[0]!.size >= ALONE_BYTES_MIN
  return (isLarge(a) && b.entries.length > 0) || (isLarge(b) && a.entries.length > 0)
}

function bytesOf(entries: readonly Entry<Frame>[]): number {
  let bytes = 0
  for (const entry of entries) bytes += entry.size
  return bytes
}
