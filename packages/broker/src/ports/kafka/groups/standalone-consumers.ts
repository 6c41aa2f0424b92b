/**
 * Tracks standalone Kafka consumers, which `assign` their own partitions and commit for a consumer group without
 * joining it. The group would otherwise appear to have no workers.
 *
 * Admin tools commit the same way, but only once. So a connection counts from its second commit for a partition until
 * it closes or stops committing.
 */
import type { KafkaMember } from '@millrace/topics'
import type { Hold } from '../../../access/allowance.ts'
import type { CallRights } from '../../../access/call-rights.ts'
import { type ShownMember, shownMember } from './shown-member.ts'

/** The client behind an offset commit. */
export interface Committer {
  readonly access: Pick<CallRights, 'address' | 'identity' | 'held'>
  readonly clientId: string
  /** Identifies the connection, and fires when it closes. */
  readonly signal: AbortSignal
}

/** A standalone consumer: one connection committing for one consumer group in one topic. */
interface StandaloneConsumer {
  readonly shown: ShownMember
  readonly partitions: Set<number>
  readonly hold: Hold
  hasRepeated: boolean
  untilMs: number
}

const SILENT_MS = 300_000
const CONSUMER_BYTES = 2_048
const PARTITION_BYTES = 32

export class StandaloneConsumers {
  /** Standalone consumers by topic and consumer group, then by connection. */
  readonly #consumers = new Map<string, Map<AbortSignal, StandaloneConsumer>>()

  /**
   * Lists a Kafka connection that commits offsets without joining the group as one of its consumers, unless the
   * caller's memory budget is exhausted.
   * @param kept the partitions whose offsets were stored
   */
  noteCommit(
    { access, clientId, signal }: Committer,
    group: string,
    kept: readonly { readonly topic: string; readonly partition: number }[],
    nowMs: number,
  ): void {
    for (const [topic, places] of Map.groupBy(kept, place => place.topic)) {
      if (!access.held.hasRoom('kept', CONSUMER_BYTES + places.length * PARTITION_BYTES)) return
      const key = keyOf(topic, group)
      const connections = this.#consumers.get(key) ?? new Map<AbortSignal, StandaloneConsumer>()
      const consumer = connections.get(signal) ?? {
        shown: shownMember(clientId, access),
        partitions: new Set<number>(),
        hold: access.held.count('kept', 0),
        hasRepeated: false,
        untilMs: 0,
      }
      this.#consumers.set(key, connections.set(signal, consumer))
      consumer.untilMs = nowMs + SILENT_MS
      consumer.hasRepeated ||= places.some(({ partition }) => consumer.partitions.has(partition))
      for (const { partition } of places) consumer.partitions.add(partition)
      consumer.hold.resize(CONSUMER_BYTES + consumer.partitions.size * PARTITION_BYTES)
    }
  }

  reading(topic: string, group: string): readonly KafkaMember[] {
    const consumers = [...(this.#consumers.get(keyOf(topic, group))?.values() ?? [])]
    return consumers.flatMap(({ shown, partitions, hasRepeated }) => {
      return hasRepeated ? [{ ...shown, partitions: () => [...partitions] }] : []
    })
  }

  /** Removes standalone consumers that have disconnected or timed out by `nowMs`. */
  expire(nowMs: number): void {
    for (const [key, connections] of this.#consumers) {
      for (const [signal, { hold, untilMs }] of connections) {
        if (untilMs > nowMs && !signal.aborted) continue
        hold.release()
        connections.delete(signal)
      }
      if (connections.size === 0) this.#consumers.delete(key)
    }
  }
}

/** The map key `topic/group` is unambiguous, because topic names contain no slash. */
function keyOf(topic: string, group: string): string {
  return `${topic}/${group}`
}
