/** The stream of a member at the node that it takes for the leader: passes on what both say, as a broker does. */
import type { HeldRecord } from '@millrace/client/member'
import type {
  ConsumerGroupInfo,
  Credit,
  HandOut,
  JobResults,
  MemberMessage,
  Settlement,
} from '@millrace/topics/consumers'
import type { MemberChannel } from '@millrace/topics/partitions'
import { Violation } from '../../simulation/invariants/violation.ts'
import { ignoreRefusal } from '../cluster/sim-network.ts'
import type { SimReplica } from '../cluster/sim-replica.ts'
import type { World } from '../cluster/world.ts'
import { missingRecords } from './hand-out-reads.ts'

/** What a member says. */
export interface Said {
  readonly room: number
  readonly settlements: readonly Settlement[]
  /** Records that are done with results. */
  readonly jobs: readonly JobResults[]
  /** What the member begins to handle. */
  readonly begun: readonly HeldRecord[]
  /** Comes back as a sign that it has arrived. */
  readonly saidMs: number
}

/** The member's end of a stream. */
export interface StreamClient {
  readonly id: number
  /** Whether the node reads each hand-out before it sends it. */
  readonly readsRecords: boolean
  /** @param withheld the offsets of a hand-out whose records are gone */
  receive(stream: MemberStream, message: MemberMessage, withheld?: readonly number[]): void
  answered(stream: MemberStream, saidMs: number): void
  disconnected(stream: MemberStream): void
}

export class MemberStream {
  readonly term: number
  /** Whether the node has taken the member in, and whether it takes part still. */
  hasJoined = false
  isOpen = false
  readonly #world: World
  readonly #to: SimReplica
  readonly #group: ConsumerGroupInfo
  readonly #client: StreamClient
  readonly #channel: MemberChannel
  /** The open records that the member has called done, by fence and offset. */
  readonly #done = new Set<string>()
  /** Later messages wait for the read of a hand-out, as in a broker. */
  #sending = Promise.resolve()
  readonly #end = (): void => {
    this.#shut()
    this.#world.send(this.#channel, () => this.#client.disconnected(this))
  }

  constructor(world: World, to: SimReplica, group: ConsumerGroupInfo, client: StreamClient, credit: Credit) {
    this.#world = world
    this.#to = to
    this.term = to.term
    this.#group = group
    this.#client = client
    this.#channel = { member: client.id, credit, send: message => this.#send(message), end: this.#end }
  }

  /** @param fences the hand-outs that the member holds */
  join(fences: readonly number[]): void {
    this.#world.send(this, () => {
      if (this.#to.term !== this.term) return this.#end()
      try {
        if (!this.#to.leading) return this.#end()
        this.#to.consumers.join(this.#group, this.#channel, 0, fences)
      } catch (error) {
        ignoreRefusal(error)
        return this.#end()
      }
      this.hasJoined = true
      this.isOpen = true
      this.#to.process.onCrash.add(this.#end)
    })
  }

  say({ room, settlements, jobs, begun, saidMs }: Said): void {
    this.#world.send(this, () => {
      if (!this.isOpen) return
      const { consumers } = this.#to
      const { member, credit } = this.#channel
      const { id } = this.#group
      // The answer about a record that is settled already stays true if a seek overtakes it.
      const state = this.#to.partition.state.consumers.get(id)
      for (const { fence, offsets, outcome } of settlements)
        for (const offset of offsets) {
          // A member returns a record that a cancel has taken, even after it has called it done.
          if (outcome !== 'done') this.#done.delete(`${fence}/${offset}`)
          else if (!state?.isSettled(offset)) this.#done.add(`${fence}/${offset}`)
        }
      consumers.noteActivity(id, member)
      credit.left = room
      for (const { fence, offset } of begun) consumers.begun(id, member, fence, [offset])
      consumers.settle(id, member, settlements)
      for (const job of jobs) consumers.settleWithResults(id, member, job)
      this.#world.send(this.#channel, () => this.#client.answered(this, saidMs))
    })
  }

  /** The node learns that the member is gone, after all that it has said. */
  leave(hasLeft: boolean): void {
    this.#world.send(this, () => this.break(hasLeft))
  }

  /** The node learns it at once, and what is on its way there is lost. */
  break(hasLeft = false): void {
    if (!this.isOpen) return
    this.#shut()
    this.#to.consumers.leave(this.#group.id, this.#channel, hasLeft)
  }

  #shut(): void {
    this.isOpen = false
    this.#to.process.onCrash.delete(this.#end)
  }

  #send(message: MemberMessage): void {
    if (message.type === 'ended' && message.as === 'settled') this.#checkSettled(message.fence, message.offsets)
    if (this.#client.readsRecords) this.#sending = this.#sending.then(() => this.#readAndSend(message))
    else this.#world.send(this.#channel, () => this.#client.receive(this, message))
  }

  async #readAndSend(message: MemberMessage): Promise<void> {
    try {
      const withheld = message.type === 'handOut' && this.isOpen ? await this.#endMissing(message.handOut) : []
      if (this.isOpen) this.#world.send(this.#channel, () => this.#client.receive(this, message, withheld))
    } catch (error) {
      ignoreRefusal(error)
      if (!this.isOpen) return
      this.break()
      this.#end()
    }
  }

  /** Ends the records of the hand-out that the leader no longer has. @returns their offsets. @throws MillraceError */
  async #endMissing(handOut: HandOut): Promise<readonly number[]> {
    const { replica, consumers } = this.#to
    const { trimmed, removed } = await missingRecords(replica, handOut.records.offsets())
    if (!this.isOpen) return []
    this.#channel.credit.left += trimmed.length + removed.length
    await consumers.endWithheld(this.#group, handOut, trimmed, removed)
    return [...trimmed, ...removed]
  }

  #checkSettled(fence: number, offsets: readonly number[]): void {
    const { partition } = this.#to
    if (partition.leader !== this.#to) return
    const state = partition.state.consumers.get(this.#group.id)
    // The leader withholds answers from a member that has just come back, so a seek may overtake a true one.
    const isUncommitted = (job: string): boolean => this.#done.has(job) && !partition.acknowledged.has(job)
    const open = offsets.find(offset => isUncommitted(`${fence}/${offset}`) && !state?.isSettled(offset))
    if (open !== undefined) this.#world.fail(new Violation('what a member is told is settled is so', `record ${open}`))
  }
}
