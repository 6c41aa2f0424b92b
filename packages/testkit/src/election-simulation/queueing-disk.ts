/**
 * The times of a log store, without its files: two flushes run at once and the others wait, the votes of all groups share a
 * flush of two syncs that goes first, and the writes of one group end in their order.
 */
import type { GroupLog, LogStore, LogWrite } from '@millrace/log-store'
import type { Clock } from '@millrace/raft-node'
import { replacing } from '../simulation/host/watched-store.ts'

const SLOTS = 2

interface Write {
  lacksVote: boolean
  lacksFrames: boolean
  readonly done: () => void
}

interface Flush {
  readonly syncs: number
  /** Takes what has gathered. @returns what to do when that is durable */
  readonly begin: () => () => void
}

export class QueueingDisk {
  readonly #clock: Clock
  readonly #syncMs: () => number
  readonly #writes = new Map<number, Write[]>()
  readonly #flushing = new Set<number>()
  readonly #waiting: Flush[] = []
  readonly #running = new Set<{ readonly atMs: number }>()
  #votes: { readonly group: number; readonly write: Write }[] = []
  #isWritingVotes = false
  #syncs = 0
  #syncMsTotal = 0

  constructor(clock: Clock, syncMs: () => number) {
    this.#clock = clock
    this.#syncMs = syncMs
  }

  /** The same store, whose writes are confirmed as late as this disk would. */
  slowDown(store: LogStore): LogStore {
    const slow = (log: GroupLog): GroupLog =>
      replacing(log, { write: (write, done) => log.write(write, () => this.#add(log.group, write, done)) })
    const logs = store.groups().map(slow)
    return replacing(store, {
      groups: () => logs,
      stats: () => {
        const [oldest] = this.#running
        const stuckMs = oldest === undefined ? 0 : this.#clock.monotonicMs() - oldest.atMs
        return { ...store.stats(), fsyncs: this.#syncs, fsyncMsTotal: this.#syncMsTotal, stuckMs }
      },
    })
  }

  #add(group: number, { ballot, frames }: LogWrite, done: () => void): void {
    const write = { lacksVote: ballot !== undefined, lacksFrames: frames.length > 0, done }
    this.#writes.set(group, [...(this.#writes.get(group) ?? []), write])
    if (write.lacksVote) this.#votes.push({ group, write })
    this.#flushVotes()
    this.#advance(group)
  }

  #flushVotes(): void {
    if (this.#isWritingVotes || this.#votes.length === 0) return
    this.#isWritingVotes = true
    const begin = () => {
      const votes = this.#votes
      this.#votes = []
      return () => {
        this.#isWritingVotes = false
        for (const { write } of votes) write.lacksVote = false
        this.#flushVotes()
        for (const { group } of votes) this.#advance(group)
      }
    }
    this.#waiting.unshift({ syncs: 2, begin })
    this.#start()
  }

  /** Confirms what is durable of a group, and asks for a flush of its next frames. */
  #advance(group: number): void {
    const writes = this.#writes.get(group) ?? []
    while (writes[0]?.lacksVote === false && !writes[0].lacksFrames) writes.shift()!.done()
    if (writes[0]?.lacksVote !== false || this.#flushing.has(group)) return
    this.#flushing.add(group)
    const begin = () => {
      const all = this.#writes.get(group) ?? []
      const blocked = all.findIndex(({ lacksVote }) => lacksVote)
      const taken = all.slice(0, blocked < 0 ? all.length : blocked)
      return () => {
        this.#flushing.delete(group)
        for (const write of taken) write.lacksFrames = false
        this.#advance(group)
      }
    }
    this.#waiting.push({ syncs: 1, begin })
    this.#start()
  }

  #start(): void {
    while (this.#running.size < SLOTS && this.#waiting.length > 0) {
      const { syncs, begin } = this.#waiting.shift()!
      const running = { atMs: this.#clock.monotonicMs() }
      const end = begin()
      this.#running.add(running)
      this.#clock.setTimer(syncs * this.#syncMs(), () => {
        this.#running.delete(running)
        this.#syncs += syncs
        this.#syncMsTotal += this.#clock.monotonicMs() - running.atMs
        end()
        this.#start()
      })
    }
  }
}
