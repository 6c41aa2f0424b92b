/**
 * Tracks how close other nodes are to their memory limits. A follower must apply every committed entry, so leaders
 * refuse requests on its behalf.
 *
 * A node is polled while callers need its status, and until it has free memory again. An unresponsive node counts as
 * free, so that it cannot stop the others.
 */
import type { Clock } from '@millrace/raft-node'

/**
 * A node's memory pressure. `full`: its limit for replica state is reached. `exhausted`: the memory reserve is used up
 * too.
 */
export type MemoryLevel = 'free' | 'full' | 'exhausted'

const ASK_MS = 500

interface Peer {
  level: MemoryLevel
  /** Whether this peer's cached memory status was used since it was last fetched. If so, polling the peer continues. */
  isWanted: boolean
  timer?: { cancel(): void }
}

export class PeerMemory {
  readonly #clock: Pick<Clock, 'setTimer'>
  readonly #ask: (node: number) => Promise<MemoryLevel>
  readonly #peers = new Map<number, Peer>()
  #isStopped = false

  /** @param ask rejects when the node does not answer */
  constructor(clock: Pick<Clock, 'setTimer'>, ask: (node: number) => Promise<MemoryLevel>) {
    this.#clock = clock
    this.#ask = ask
  }

  /** The memory pressure that the peer last reported; `free` before its first response. */
  levelOf(node: number): MemoryLevel {
    let peer = this.#peers.get(node)
    if (peer === undefined) {
      peer = { level: 'free', isWanted: true }
      this.#peers.set(node, peer)
      void this.#poll(node, peer)
    }
    peer.isWanted = true
    return peer.level
  }

  stop(): void {
    this.#isStopped = true
    for (const { timer } of this.#peers.values()) timer?.cancel()
  }

  /** Polls a peer's memory level. Never rejects. */
  async #poll(node: number, peer: Peer): Promise<void> {
    peer.isWanted = false
    peer.level = await this.#ask(node).catch((): MemoryLevel => 'free')
    if (this.#isStopped) return
    peer.timer = this.#clock.setTimer(ASK_MS, () => {
      if (peer.isWanted || peer.level !== 'free') void this.#poll(node, peer)
      else this.#peers.delete(node)
    })
  }
}
