/**
 * Replaces the heartbeats of all quiescent Raft groups between two nodes with one node-level heartbeat (a "beat") and
 * its response.
 *
 * A leader and each follower agree on quiescence per group, through an ordinary heartbeat (quiescence.ts). Then neither
 * ticks the group, and the leader's node sends each peer one beat every other tick, however many groups there are. This
 * class tracks which groups are quiescent towards which node, and how long that node has been silent.
 *
 * Both sides always converge on the set of quiescent groups. Each lists the groups that have woken in every beat or
 * response until the other confirms them. A session id identifies the process, so a restart voids all agreements. And a
 * node's silence for {@link QuietPeersOptions.silentTicks} wakes all groups shared with it, well before an election
 * timeout. Beats are not Raft messages: they carry no term, commit index or lease.
 */
import type { RandomInt } from '@millrace/raft-core'
import type { QuietBeat } from './transport.ts'

/** Maximum ticks between node-level heartbeats. A follower that has woken reports that in its node's response. */
export const BEAT_TICKS_MAX = 2

export interface QuietPeersOptions {
  readonly randomInt: RandomInt
  /**
   * Ticks of silence from a node after which its quiescent Raft groups wake; at least 2. Spans two node-level
   * heartbeats, so that one may be late.
   */
  readonly silentTicks: number
  isConnected(node: number): boolean
  send(toNode: number, beat: QuietBeat): void
  /** Wakes the local replica from quiescence. */
  wake(group: number): void
}

/** Quiescence state towards one peer, for either the Raft groups that this node leads or those that it follows. */
interface Side {
  /**
   * Quiescent Raft groups, each with the number of the last node-level heartbeat sent before it quiesced. Responses up
   * to that number are stale for the group.
   */
  readonly groups: Map<number, number>
  /**
   * Raft groups that have woken locally, each with the number of the first message that told the peer, or 0 if none has
   * yet.
   */
  readonly left: Map<number, number>
  /** Session id of the peer's process, or 0 if unknown. */
  session: number
  /** Sequence number of the newest node-level heartbeat or response received. */
  number: number
  /** The tick at which the peer was last heard from. */
  heardTick: number
}

interface Peer {
  /** Quiescent Raft groups that this node leads. */
  readonly led: Side
  /** Quiescent Raft groups that the peer leads. */
  readonly followed: Side
  lastBeat: number
  /** The tick at which the last node-level heartbeat was sent. */
  beatTick: number
}

export class QuietPeers {
  /** This process's random session id. */
  readonly session: number
  readonly silentTicks: number
  readonly #options: QuietPeersOptions
  readonly #beatTicks: number
  readonly #peers = new Map<number, Peer>()
  #now = 0

  constructor(options: QuietPeersOptions) {
    this.#options = options
    this.silentTicks = options.silentTicks
    this.#beatTicks = Math.min(BEAT_TICKS_MAX, Math.floor(options.silentTicks / 2))
    this.session = 1 + options.randomInt(2 ** 31)
  }

  /** Records that the local leader of `group` offers quiescence to its follower on `node`. */
  cover(node: number, group: number): void {
    const { led, lastBeat } = this.#peer(node)
    this.#join(led, group, lastBeat)
  }

  /**
   * Ends quiescence between the local leader of `group` and its follower on `node`.
   *
   * @returns ticks since that node last responded
   */
  uncover(node: number, group: number): number {
    const { led } = this.#peer(node)
    leave(led, group)
    return this.#silence(led)
  }

  /**
   * Records that the local follower of `group` accepts a quiescence offer from `node`. The offer names a session, a
   * random id that changes when that node restarts.
   *
   * @returns false if that node is known under a different session
   */
  follow(node: number, group: number, session: number): boolean {
    const { followed } = this.#peer(node)
    if (followed.session === 0) followed.session = session
    if (followed.session !== session) return false
    this.#join(followed, group, 0)
    return true
  }

  /**
   * Ends the quiescence of the local follower of `group`.
   *
   * @returns ticks since the last node-level heartbeat from `node`
   */
  unfollow(node: number, group: number): number {
    const { followed } = this.#peer(node)
    leave(followed, group)
    return this.#silence(followed)
  }

  /** Call once per heartbeat interval. Sends node-level heartbeats, and wakes the Raft groups of silent peers. */
  tick(): void {
    this.#now += 1
    for (const [node, peer] of this.#peers) {
      this.#wakeIfSilent(peer.led)
      this.#wakeIfSilent(peer.followed)
      if (this.#isDue(peer) && this.#options.isConnected(node)) this.#beat(node, peer)
    }
  }

  /** Sends node-level heartbeats without counting a tick. */
  beat(): void {
    for (const [node, peer] of this.#peers)
      if (peer.led.groups.size > 0 && this.#options.isConnected(node)) this.#beat(node, peer)
  }

  receive(node: number, beat: QuietBeat): void {
    const peer = this.#peer(node)
    if (beat.answer) this.#answerReceived(peer, beat)
    else this.#beatReceived(node, peer.followed, beat)
  }

  /** A node-level heartbeat that lists woken Raft groups is due at the next tick; empty ones are sent less often. */
  #isDue({ led, beatTick }: Peer): boolean {
    return led.left.size > 0 || (led.groups.size > 0 && this.#now - beatTick >= this.#beatTicks)
  }

  #beat(node: number, peer: Peer): void {
    peer.lastBeat += 1
    peer.beatTick = this.#now
    const { led, lastBeat: number } = peer
    this.#options.send(node, {
      answer: false,
      session: this.session,
      number,
      heard: led.number,
      left: listedIn(led, number),
    })
  }

  #beatReceived(node: number, followed: Side, beat: QuietBeat): void {
    if (!this.#isNew(followed, beat)) return
    confirm(followed, beat.heard)
    for (const group of beat.left) {
      // The leader has ended this Raft group's quiescence. Do not echo that in the heartbeat response: the group may be
      // quiescent again when it arrives, and would be woken needlessly.
      if (followed.groups.delete(group)) this.#options.wake(group)
    }
    const left = listedIn(followed, beat.number)
    this.#options.send(node, { answer: true, session: this.session, number: beat.number, heard: 0, left })
  }

  #answerReceived({ led, lastBeat }: Peer, answer: QuietBeat): void {
    if (answer.number > lastBeat || !this.#isNew(led, answer)) return
    confirm(led, answer.number)
    for (const group of answer.left) {
      const since = led.groups.get(group)
      if (since !== undefined && answer.number > since) this.#options.wake(group)
    }
  }

  /** @returns false for a late or duplicate node-level heartbeat or response */
  #isNew(side: Side, beat: QuietBeat): boolean {
    if (beat.session !== side.session) {
      // The peer has restarted and lost all quiescence agreements.
      side.left.clear()
      if (side.session !== 0) this.#wakeAll(side)
      side.session = beat.session
      side.number = 0
    }
    if (beat.number <= side.number) return false
    side.number = beat.number
    side.heardTick = this.#now
    return true
  }

  #wakeIfSilent(side: Side): void {
    if (side.groups.size > 0 && this.#silence(side) > this.silentTicks) this.#wakeAll(side)
  }

  #wakeAll(side: Side): void {
    for (const group of [...side.groups.keys()]) this.#options.wake(group)
  }

  #silence(side: Side): number {
    return this.#now - side.heardTick
  }

  #join(side: Side, group: number, since: number): void {
    // Node-level heartbeats are sent only while a Raft group is quiescent, so start timing silence with the first one.
    if (side.groups.size === 0) side.heardTick = this.#now
    side.groups.set(group, since)
    side.left.delete(group)
  }

  #peer(node: number): Peer {
    let peer = this.#peers.get(node)
    if (peer === undefined) {
      peer = { led: newSide(), followed: newSide(), lastBeat: 0, beatTick: Number.NEGATIVE_INFINITY }
      this.#peers.set(node, peer)
    }
    return peer
  }
}

function newSide(): Side {
  return { groups: new Map(), left: new Map(), session: 0, number: 0, heardTick: 0 }
}

function leave(side: Side, group: number): void {
  if (side.groups.delete(group)) side.left.set(group, 0)
}

/** The woken Raft groups to list in the node-level heartbeat or response with this sequence number. */
function listedIn(side: Side, number: number): number[] {
  for (const [group, first] of side.left) if (first === 0) side.left.set(group, number)
  return [...side.left.keys()]
}

/** Stops listing the woken Raft groups that the peer has seen in messages up to this sequence number. */
function confirm(side: Side, number: number): void {
  for (const [group, first] of side.left) if (first !== 0 && first <= number) side.left.delete(group)
}
