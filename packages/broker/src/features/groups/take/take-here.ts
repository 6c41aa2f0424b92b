/**
 * Serves one TakeRecords call from the partitions that this node leads. The call joins the consumer group as a
 * temporary member, whose records stay leased after it ends.
 *
 * Invariant: every record handed to the member is in the response or has been returned. If a leader change makes that
 * uncertain, the call fails with an unknown outcome.
 */

import { create, toBinary } from '@bufbuild/protobuf'
import { type ReadRecord, type TakenRecord, TakenRecordSchema } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { nextTurn, performance, sleep } from '@millrace/record/real-timers'
import type { ConsumerHost, MemberChannel, Partition } from '@millrace/topics'
import {
  type ConsumerGroupInfo,
  type Credit,
  type HandOut,
  isLastAttempt,
  type MemberInfo,
} from '@millrace/topics/consumers'
import type { Allowance } from '../../../access/allowance.ts'
import { messageBytes } from '../../../base/support/message-bytes.ts'
import { rotatedRandomly } from '../../../base/support/rotated-randomly.ts'
import { topicReplaced } from '../../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'
import { isLeaderMoved } from '../../../core/cluster/not-leader.ts'
import { handedOutRecords, type Withheld } from '../consume/handed-out.ts'
import type { GroupInTopic } from '../group-admin.ts'
import { formatReceipt } from '../receipts.ts'
import { returnRecords } from './return-taken.ts'

export interface TakeHere {
  /** Random member id below 2^53. */
  readonly member: number
  readonly info: MemberInfo
  readonly recordsMax: number
  readonly waitMs: number
  readonly leaseMs: number
  /** The caller's memory budget. Undefined for a node's internal call. */
  readonly held: Allowance | undefined
}

/** How often a long poll checks for added partitions and leader changes. */
export const POLL_MS = 1_000
/** Record bytes at which a response is full. Many gRPC clients accept at most 4 MiB. */
const ANSWER_BYTES = 2_097_152
/**
 * Maximum wait for response memory, during which the leases are already running. Hundreds of calls may get records
 * simultaneously.
 */
const MEMORY_WAIT_MS = 5_000

export function randomMember(): number {
  return 1 + Math.floor(Math.random() * (Number.MAX_SAFE_INTEGER - 1))
}

/**
 * @param over ends the wait; records handed out until then are returned to the caller
 * @throws MillraceError GROUP_DELETED; LEADERSHIP_LOST if the member may hold records unknown to this node; a read
 * error if there are no other records
 */
export async function takeHere(
  context: BrokerContext,
  target: GroupInTopic,
  request: TakeHere,
  over: AbortSignal,
): Promise<readonly TakenRecord[]> {
  const unreadable = new Map<number, unknown>()
  for (let { waitMs } = request; ; waitMs = 0) {
    const before = unreadable.size
    const records = await new LocalTake(context, target, { ...request, waitMs }, unreadable).run(over)
    if (records.length > 0 || unreadable.size === 0) return records
    // Retry whenever another partition turns out to be unreadable: its hand-out used up the call's record limit, while
    // other partitions may have readable records.
    if (unreadable.size === before) throw unreadable.values().next().value
  }
}

/** Connects a TakeRecords call's temporary consumer group member to one partition's consumer host. */
interface JoinedPartition {
  readonly partition: Partition
  readonly host: ConsumerHost
  readonly channel: MemberChannel
  readonly handOuts: HandOut[]
}

class LocalTake {
  readonly #context: BrokerContext
  readonly #target: GroupInTopic
  readonly #request: TakeHere
  /** Partitions whose records cannot be read now, with the reason. */
  readonly #unreadable: Map<number, unknown>
  readonly #credit: Credit
  readonly #joined: JoinedPartition[] = []
  /** The joined partitions that this node still leads, by partition number. */
  readonly #open = new Map<number, JoinedPartition>()
  /**
   * Ends the long poll when records were handed out, the consumer group was deleted, or a partition that may hold some
   * of the call's credit lost its leadership.
   */
  readonly #decided = new AbortController()
  #handedOut = 0
  #deleted: MillraceError | undefined

  constructor(context: BrokerContext, target: GroupInTopic, request: TakeHere, unreadable: Map<number, unknown>) {
    this.#context = context
    this.#target = target
    this.#request = request
    this.#unreadable = unreadable
    this.#credit = { left: request.recordsMax }
  }

  async run(over: AbortSignal): Promise<readonly TakenRecord[]> {
    const ended = AbortSignal.any([this.#decided.signal, over, this.#context.stopping])
    const until = performance.now() + this.#request.waitMs
    const leftMs = (): number => until - performance.now()
    try {
      // One partition goes ahead of the others. Otherwise those whose keys are cached would always use up the credit
      // before those that must read their log.
      this.#join(partition => this.#joined.length === 0 && this.#hasBacklog(partition))
      await this.#settled()
      this.#join()
      // Even with a zero wait, let the hand-outs of already available records commit.
      await this.#settled()
      while (leftMs() > 0 && !ended.aborted) {
        await sleep(Math.min(leftMs(), POLL_MS), ended)
        if (!ended.aborted) this.#join()
      }
      await this.#finish()
      return this.#handedOut === 0 ? await this.#records() : await this.#recordsWithinBudget()
    } finally {
      // Leave the consumer group in all partitions still joined: the caller gets none of their records, so any leases
      // must end immediately.
      for (const link of this.#open.values()) this.#leave(link, true)
    }
  }

  #hasBacklog({ groups, core: { highWatermark } }: Partition): boolean {
    return (groups.host.state(this.#target.group.id)?.cursor ?? 0) < highWatermark
  }

  /** Joins the wanted partitions that this node currently leads and that are not joined yet. */
  #join(isWanted: (partition: Partition) => boolean = () => true): void {
    const { topics } = this.#context
    const { topic, group } = this.#target
    const { id, partitions } = topics.describe(topic.name)
    if (id !== topic.id) throw topicReplaced(topic.name, { id: topic.id, now: id })
    for (const { partition: number } of rotatedRandomly(partitions)) {
      if (this.#open.has(number) || this.#unreadable.has(number)) continue
      const partition = topics.partition(topic.name, number)
      if (partition?.core.halt !== undefined) this.#unreadable.set(number, partition.core.halt.error)
      if (!partition?.core.leading || !isWanted(partition)) continue
      const link = this.#linkTo(partition)
      try {
        link.host.join(group, link.channel, this.#request.leaseMs, [])
      } catch (error) {
        if (isLeaderMoved(error)) continue
        throw error
      }
      this.#joined.push(link)
      this.#open.set(number, link)
    }
  }

  #linkTo(partition: Partition): JoinedPartition {
    const { member, info, recordsMax } = this.#request
    const credit = this.#credit
    const handOuts: HandOut[] = []
    const channel: MemberChannel = {
      member,
      credit,
      info,
      send: message => {
        if (message.type !== 'handOut') return
        handOuts.push(message.handOut)
        this.#handedOut += message.handOut.records.size
        this.#decided.abort()
      },
      end: reason => {
        this.#open.delete(partition.partition)
        if (reason.code === 'GROUP_DELETED') this.#deleted = reason
        // End the long poll if planned hand-outs have used some of its credit. After a loss of leadership that credit
        // is never restored, so the poll might wait without being able to receive anything.
        if (reason.code === 'GROUP_DELETED' || credit.left < recordsMax) this.#decided.abort()
      },
    }
    return { partition, host: partition.groups.host, channel, handOuts }
  }

  /** Resolves when the consumer group has no proposals in flight that could hand out records. */
  async #settled(): Promise<void> {
    // Ignore failures: a partition whose leadership has moved hands out nothing more here.
    await Promise.allSettled(Array.from(this.#open.values(), ({ host }) => host.committed(this.#target.group)))
  }

  /**
   * Withdraws the member's remaining flow-control credit and verifies that every planned hand-out has been received.
   */
  async #finish(): Promise<void> {
    const credit = this.#credit
    let planned = this.#request.recordsMax
    // Loop, because flow-control credit that was spent on trimmed records is refunded and must be withdrawn again.
    do {
      planned -= credit.left
      credit.left = 0
      await this.#settled()
    } while (credit.left > 0)
    if (this.#deleted !== undefined) throw this.#deleted
    if (this.#handedOut >= planned) return
    const { topic, group } = this.#target
    const what = `consumer group ${group.name} of ${topic.name}`
    throw new MillraceError('LEADERSHIP_LOST', `${what}: a partition got another leader while it handed out records`)
  }

  /**
   * Reads the handed-out records under a memory reservation, which lasts until the server has charged the response
   * itself.
   * @throws MillraceError THROTTLED
   */
  async #recordsWithinBudget(): Promise<readonly TakenRecord[]> {
    const limits = { ms: Math.min(MEMORY_WAIT_MS, this.#request.leaseMs / 2), signal: new AbortController().signal }
    const hold = await this.#request.held?.waitToHold('answer', 2 * ANSWER_BYTES, limits)
    try {
      const records = await this.#records()
      hold?.resize(2 * messageBytes({ records }))
      return records
    } finally {
      if (hold !== undefined) void nextTurn().then(hold.release)
    }
  }

  /** Reads as many handed-out records as fit in a response, and returns the rest to the consumer group. */
  async #records(): Promise<readonly TakenRecord[]> {
    const taken: TakenRecord[] = []
    const budget = { bytes: ANSWER_BYTES }
    for (const link of this.#joined) {
      const records: TakenRecord[] = []
      try {
        for await (const record of recordsOf(link, this.#target.group)) {
          if (budget.bytes <= 0) break
          budget.bytes -= toBinary(TakenRecordSchema, record).length
          records.push(record)
        }
      } catch (error) {
        if (records.length === 0) this.#unreadable.set(link.partition.partition, error)
      }
      this.#giveBack(link, records)
      taken.push(...records)
    }
    return taken
  }

  /**
   * Returns a partition's surplus records to the consumer group.
   * @param kept the records that the caller gets
   */
  #giveBack(link: JoinedPartition, kept: readonly TakenRecord[]): void {
    const isOpen = this.#open.get(link.partition.partition) === link
    if (isOpen) this.#leave(link, kept.length === 0)
    if (isOpen && kept.length === 0) return
    const receipts = new Set(kept.map(({ receipt }) => receipt))
    const all = link.handOuts.flatMap(handOut =>
      handOut.records.offsets().map(offset => ({ receipt: receiptOf(link, handOut, offset) })),
    )
    const others = all.filter(({ receipt }) => !receipts.has(receipt))
    const { topic, group } = this.#target
    void returnRecords(this.#context, { topic: topic.name, group: group.name }, others)
  }

  /** @param hasLeft whether to free the member's records immediately instead of at lease expiry */
  #leave({ partition, host, channel }: JoinedPartition, hasLeft: boolean): void {
    this.#open.delete(partition.partition)
    host.leave(this.#target.group.id, channel, hasLeft)
  }
}

async function* recordsOf(link: JoinedPartition, group: ConsumerGroupInfo): AsyncGenerator<TakenRecord> {
  const { partition, host, handOuts } = link
  for (const handOut of handOuts) {
    const end = ({ trimmed, compacted }: Withheld): Promise<void> =>
      host.endWithheld(group, handOut, trimmed, compacted)
    for await (const record of handedOutRecords(partition, group.id, handOut, end))
      yield takenRecord(link, group, handOut, record)
  }
}

function takenRecord(
  link: JoinedPartition,
  group: ConsumerGroupInfo,
  handOut: HandOut,
  record: ReadRecord,
): TakenRecord {
  const offset = Number(record.offset)
  const { attempts = 0, deaths = 0 } = handOut.records.get(offset) ?? {}
  return create(TakenRecordSchema, {
    receipt: receiptOf(link, handOut, offset),
    partition: link.partition.partition,
    attempt: attempts + deaths + 1,
    isLastAttempt: isLastAttempt(attempts, link.partition.groups.current(group)),
    fence: BigInt(handOut.fence),
    record,
  })
}

function receiptOf({ partition: { partition } }: JoinedPartition, { fence }: HandOut, offset: number): string {
  return formatReceipt({ partition, fence, offset })
}
