/**
 * Caches whether other nodes have free disk space. Only candidates for a leadership transfer are queried.
 *
 * A negative response is cached for longer, so that leadership does not flap on a node near its limit.
 */
import type { Clock } from '@millrace/raft-node'

/** How long a response is cached. */
const ROOM_KNOWN_MS = 2_000
const NO_ROOM_KNOWN_MS = 10_000
/** A node that did not answer is asked again after this time, because it may be starting. */
const NO_ANSWER_KNOWN_MS = 500

interface Answer {
  readonly hasRoom: boolean
  readonly untilMs: number
}

export class PeerRoom {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #ask: (node: number) => Promise<boolean>
  readonly #answers = new Map<number, Answer>()
  readonly #asked = new Set<number>()

  /** @param ask queries a node; rejects if it does not respond */
  constructor(clock: Pick<Clock, 'monotonicMs'>, ask: (node: number) => Promise<boolean>) {
    this.#clock = clock
    this.#ask = ask
  }

  /** Whether the node has free space. If that is unknown, returns false and queries the node. */
  has(node: number): boolean {
    const answer = this.#answers.get(node)
    if (answer !== undefined && this.#clock.monotonicMs() < answer.untilMs) return answer.hasRoom
    void this.#learn(node)
    return false
  }

  /** Never rejects. */
  async #learn(node: number): Promise<void> {
    if (this.#asked.has(node)) return
    this.#asked.add(node)
    // A node that does not answer should not lead.
    const hasRoom = await this.#ask(node).catch(() => undefined)
    this.#asked.delete(node)
    const knownMs = hasRoom === undefined ? NO_ANSWER_KNOWN_MS : hasRoom ? ROOM_KNOWN_MS : NO_ROOM_KNOWN_MS
    this.#answers.set(node, { hasRoom: hasRoom === true, untilMs: this.#clock.monotonicMs() + knownMs })
  }
}
