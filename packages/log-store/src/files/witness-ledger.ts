/**
 * Keeps the numbers with which peers notice that this folder has gone back. The mark file stores them.
 *
 * Invariant: a peer has never heard a number above the durable one. A number rises by one with a write of the mark, if a
 * log or vote has changed since its last rise and the peer has heard it. So an older copy of the folder cannot overtake a
 * witness that is absent.
 */
import type { WitnessNumbers } from '../contract/peer-recovery.ts'
import { COUNTER_MAX } from './format.ts'
import type { MarkTrailer, StoredPeer } from './mark-trailer.ts'

/** The numbers that each folder of a node can use. They last for 136 years. */
const GENERATION_NUMBERS = 2 ** 32

interface Peer {
  told: number
  /** The value of `told` in the newest durable mark. */
  durable: number
  heard: number
  adopts: boolean
  /** Whether a log or vote has changed since `told` rose. */
  isDue: boolean
  isEchoed: boolean
}

export class WitnessLedger implements WitnessNumbers {
  /** Whether the numbers are sent and raised. */
  isActive: boolean
  #isAccepted: boolean
  #floor: number
  readonly #peers = new Map<number, Peer>()
  readonly #writeSoon: () => void

  /**
   * @param found the newest valid trailer. The caller writes a mark before any number is sent
   * @param mayBeOld whether a later mark may be unreadable. It would have numbers that are higher by at most one
   * @param writeSoon requests a write of the mark within a second
   */
  constructor(found: MarkTrailer | undefined, mayBeOld: boolean, isActive: boolean, writeSoon: () => void) {
    const missed = mayBeOld && (isActive || found !== undefined) ? 1 : 0
    this.isActive = isActive
    this.#isAccepted = found?.isAccepted ?? false
    this.#floor = (found?.floor ?? 0) + missed
    this.#writeSoon = writeSoon
    for (const [node, peer] of found?.peers ?? []) this.#peers.set(node, peerOf({ ...peer, told: peer.told + missed }))
  }

  get isAccepted(): boolean {
    return this.#isAccepted
  }

  told(node: number): number {
    return this.isActive ? this.#peer(node).durable : 0
  }

  heard(node: number): number {
    return this.#peer(node).heard
  }

  hear(node: number, told: number): void {
    const peer = this.#peer(node)
    if (told <= peer.heard || told >= COUNTER_MAX) return
    peer.heard = told
    this.#writeSoon()
  }

  compare(node: number, heard: number, adopts: boolean): 'current' | 'adopted' | 'goneBack' {
    const peer = this.#peer(node)
    const isAhead = heard > peer.told
    if (isAhead && !(adopts || peer.adopts)) return 'goneBack'
    if (isAhead) Object.assign(peer, { told: heard, durable: heard })
    if (heard === peer.told) peer.isEchoed = true
    if (isAhead || peer.adopts || this.#mayRise(peer)) this.#writeSoon()
    peer.adopts = false
    return isAhead ? 'adopted' : 'current'
  }

  /** Must be called when a change of a log or vote is durable. */
  changed(): void {
    for (const peer of this.#peers.values()) {
      peer.isDue = true
      if (this.#mayRise(peer)) this.#writeSoon()
    }
  }

  /** The caller writes both copies of the mark before any number is sent. */
  startFolder(generation: number): void {
    this.#floor = Math.max(this.#floor, generation * GENERATION_NUMBERS)
    this.#isAccepted = false
    for (const [node, { told, heard }] of this.#peers)
      this.#peers.set(node, peerOf({ told: Math.max(told, this.#floor), heard, adopts: false }))
  }

  forgetPeers(): void {
    this.#isAccepted = false
    this.#peers.clear()
  }

  accept(): void {
    this.#isAccepted = true
    for (const peer of this.#peers.values()) peer.adopts = true
  }

  caughtUp(): void {
    if (this.#isAccepted) this.#writeSoon()
    this.#isAccepted = false
  }

  /** Raises the numbers that are due. @returns the trailer of the next mark; undefined if it needs none */
  nextTrailer(): MarkTrailer | undefined {
    const peers = new Map<number, StoredPeer>()
    let isUsed = this.isActive || this.#isAccepted || this.#floor > 0
    for (const [node, peer] of this.#peers) {
      if (this.#mayRise(peer)) Object.assign(peer, { told: peer.told + 1, isDue: false, isEchoed: false })
      isUsed ||= peer.told > 0 || peer.heard > 0
      peers.set(node, { told: peer.told, heard: peer.heard, adopts: peer.adopts })
    }
    return isUsed ? { floor: this.#floor, isAccepted: this.#isAccepted, peers } : undefined
  }

  /** Must be called when a trailer from {@link nextTrailer} is durable. */
  written({ peers }: MarkTrailer): void {
    for (const [node, { told }] of peers) {
      const peer = this.#peer(node)
      peer.durable = Math.max(peer.durable, told)
    }
  }

  #mayRise({ isDue, isEchoed }: Peer): boolean {
    return this.isActive && isDue && isEchoed
  }

  #peer(node: number): Peer {
    let peer = this.#peers.get(node)
    if (peer === undefined) {
      peer = peerOf({ told: this.#floor, heard: 0, adopts: this.#isAccepted })
      this.#peers.set(node, peer)
    }
    return peer
  }
}

/** A rise is due at the start, because the last process may have ended between a change and its rise. */
function peerOf(stored: StoredPeer): Peer {
  return { ...stored, durable: stored.told, isDue: true, isEchoed: false }
}
