/** Consumer groups as people manage them. Any node takes these calls. */
import {
  orderName,
  type StartPosition,
  type ConsumerGroup as WireGroup,
  type GroupPartition as WirePartition,
} from '@millrace/proto'
import {
  checkNumber,
  checkOptions,
  defaultsOf,
  fieldsIn,
  GROUP_FIELDS,
  MillraceError,
  numbersOf,
} from '@millrace/record'
import type { ClusterDirectory } from '../../../cluster/cluster-directory.ts'
import type { CallOptions } from '../../../cluster/topic-admin.ts'
import {
  checkGroup,
  type GroupSettings,
  type GroupStart,
  groupOptions,
  groupSettings,
  type NewGroupOptions,
  startPosition,
  warnOfOtherSettings,
} from '../group-options.ts'
import { type FoundRecord, followRecord, foundRecord, type RecordName, wireName } from './found-record.ts'
import {
  type FailedRecord,
  failedRecord,
  type GroupMember,
  groupMember,
  numberOf,
  type OpenRecord,
  type OpenRecordsOptions,
  type OpenRecordsPage,
  openRecord,
  wireState,
} from './open-records.ts'

export interface ConsumerGroup extends Readonly<Record<keyof GroupSettings, number>> {
  readonly topic: string
  readonly group: string
  /** What is handled one after the other. */
  readonly order: 'key' | 'none' | 'partition'
  /** Whether records are not handed out for now. */
  readonly paused: boolean
}

export interface GroupPartition {
  readonly partition: number
  /** 0: no leader answers, and the rest is not known. */
  readonly leaderNode: number
  /** Why no replica of the partition can go on; absent while one can. */
  readonly haltReason?: string
  readonly highWatermark: number
  /** Every record below it is done, waits for another attempt, or is parked. */
  readonly cursor: number
  /** Records that are not done: the lag. */
  readonly unsettled: number
  /** When the oldest of them was appended, milliseconds since 1970. */
  readonly oldestTime: number | undefined
  /** The same for those that are not parked. */
  readonly oldestOpenTime: number | undefined
  readonly handedOut: number
  /** Records that failed and come again. */
  readonly waiting: number
  readonly parked: number
  /** Records that retention removed before they were done. */
  readonly removed: number
  /** Index of an entry that contradicts the state of the group, which hands out nothing here until a seek; 0: none. */
  readonly stoppedAt: number
  /** So many records have failed, or are held by members, that no new one is handed out. */
  readonly full: boolean
  readonly members: readonly GroupMember[]
  /** The oldest records that failed. */
  readonly failed: readonly FailedRecord[]
  /** Those that members have had for longest. `openRecords` lists all, as for the next two. */
  readonly handedOutRecords: readonly OpenRecord[]
  /** The oldest ones. */
  readonly waitingRecords: readonly OpenRecord[]
  readonly parkedRecords: readonly OpenRecord[]
}

export interface GroupDescription extends ConsumerGroup {
  readonly partitions: readonly GroupPartition[]
  /** Kafka consumers of the topic, also those without a partition. Each is among the `members` of its partitions, too. */
  readonly kafkaMembers: readonly GroupMember[]
}

export interface SeekOptions extends CallOptions {
  /** An empty list names no partition. Default: all. */
  readonly partitions?: readonly number[] | undefined
  /** Only says what would happen. */
  readonly dryRun?: boolean | undefined
}

export interface SoughtPartition {
  readonly partition: number
  readonly from: number
  readonly to: number
}

export interface ParkedOptions extends CallOptions {
  /** Default: all. */
  readonly partition?: number | undefined
  /** An empty list names no record. Default: all. */
  readonly offsets?: readonly number[] | undefined
}

/** Chooses parked records by why and when they were parked, instead of by `offsets`. */
export interface MatchingOptions extends Omit<ParkedOptions, 'offsets'> {
  /**
   * Only what failed for this reason; `#` stands for any number. For `drop` all other numbers count, for `retry` only codes,
   * as in `HTTP 404`.
   */
  readonly reason?: string | undefined
  /** Only what was parked before this time, in milliseconds since 1970 or as a `Date`. */
  readonly parkedBefore?: number | Date | undefined
  /** At most so many, the first ones. Default: all. */
  readonly max?: number | undefined
}

export interface TakeBackOptions extends ParkedOptions {
  /** Only from this member. */
  readonly member?: number | undefined
}

export interface ReleaseOptions extends ParkedOptions {
  /** Never hand them out again. */
  readonly drop?: boolean | undefined
}

const SETTINGS = Object.keys(numbersOf(GROUP_FIELDS))
const PARKED = ['partition', 'offsets', 'reason', 'parkedBefore', 'max', 'signal']
const SIGNAL = ['signal']

export class GroupAdmin {
  readonly #directory: ClusterDirectory

  constructor(directory: ClusterDirectory) {
    this.#directory = directory
  }

  /**
   * Creates the group if it is not there. One that exists stays as it is, and a warning names the settings that differ.
   *
   * @returns whether it was created
   */
  async ensure(topic: string, group: string, options: NewGroupOptions & CallOptions = {}): Promise<boolean> {
    checkOptions('groups.ensure()', options, ['start', 'order', ...SETTINGS, 'signal'])
    const request = { topic, group: checkGroup(group), options: groupOptions(options) }
    const answer = await this.#directory.change(({ groups }, call) => groups.createGroup(request, call), options.signal)
    if (answer.created) checkKnown(options, answer.group)
    else warnOfOtherSettings(described(present(answer.group)), options)
    return answer.created
  }

  /** @param topic default: groups of all topics */
  async list(topic = '', options: CallOptions = {}): Promise<ConsumerGroup[]> {
    checkOptions('groups.list()', options, SIGNAL)
    const answer = await this.#directory.call(({ groups }, call) => groups.listGroups({ topic }, call), options.signal)
    return answer.groups.map(described)
  }

  /** @throws UNKNOWN_TOPIC, UNKNOWN_GROUP, as all following methods */
  async describe(topic: string, group: string, options: CallOptions = {}): Promise<GroupDescription> {
    checkOptions('groups.describe()', options, SIGNAL)
    const request = { topic, group }
    const answer = await this.#directory.call(({ groups }, call) => groups.describeGroup(request, call), options.signal)
    return {
      ...described(present(answer.group)),
      partitions: answer.partitions.map(partitionOf),
      kafkaMembers: answer.kafkaMembers.map(groupMember),
    }
  }

  /**
   * One page of the records that members have, that wait for another attempt, or that are parked.
   *
   * @param options `after`: `next` of the page before; `max`: records, 100 by default, at most 1,000
   */
  async openRecords(
    topic: string,
    group: string,
    options: OpenRecordsOptions & { readonly after?: OpenRecordsPage['next']; readonly max?: number | undefined } = {},
  ): Promise<OpenRecordsPage> {
    checkOptions('groups.openRecords()', options, ['state', 'reason', 'member', 'after', 'max', 'signal'])
    const { state, reason = '', member = 0, after, max = 0, signal } = options
    checkNumber('pageMax', max, 'max')
    if (after !== undefined) {
      checkNumber('partition', after.partition, 'after.partition')
      checkNumber('offset', after.offset, 'after.offset')
    }
    const request = {
      topic,
      group,
      state: wireState(state),
      error: reason,
      member: BigInt(checkNumber('member', member)),
      ...(after !== undefined && { afterPartition: after.partition, afterOffset: BigInt(after.offset) }),
      size: max,
    }
    const answer = await this.#directory.call(({ groups }, call) => groups.listOpenRecords(request, call), signal)
    const records = answer.records.map(openRecord)
    return {
      records,
      reasons: answer.reasons.map(({ error, records: count, lastTime }) => {
        return { reason: error, records: count, lastTime: numberOf(lastTime) }
      }),
      next: answer.more ? records.at(-1) : undefined,
      nodesMissing: answer.nodesMissing,
    }
  }

  /**
   * All open records, page after page.
   *
   * @throws UNREACHABLE where a node did not answer: the list would have a gap
   */
  async *allOpenRecords(
    topic: string,
    group: string,
    options: OpenRecordsOptions = {},
  ): AsyncGenerator<OpenRecord, void, undefined> {
    checkOptions('groups.allOpenRecords()', options, ['state', 'reason', 'member', 'signal'])
    let next: OpenRecordsPage['next']
    do {
      const page = await this.openRecords(topic, group, { ...options, max: 1_000, ...(next && { after: next }) })
      if (page.nodesMissing.length > 0) {
        const nodes = page.nodesMissing.join(', ')
        throw new MillraceError('UNREACHABLE', `open records of ${group}: no answer from node ${nodes}`)
      }
      yield* page.records
      next = page.next
    } while (next !== undefined)
  }

  /** Changes what `settings` names. */
  async alter(
    topic: string,
    group: string,
    settings: GroupSettings & { readonly paused?: boolean | undefined },
    options: CallOptions = {},
  ): Promise<ConsumerGroup> {
    checkOptions('groups.alter()', settings, [...SETTINGS, 'paused'])
    checkOptions('groups.alter()', options, SIGNAL)
    const request = { topic, group, settings: groupSettings(settings) }
    const answer = await this.#directory.change(({ groups }, call) => groups.alterGroup(request, call), options.signal)
    checkKnown(settings, answer.group)
    return described(present(answer.group))
  }

  /** Hands out nothing until `resume`. Members keep what they have. */
  async pause(topic: string, group: string, options: CallOptions = {}): Promise<void> {
    checkOptions('groups.pause()', options, SIGNAL)
    await this.alter(topic, group, { paused: true }, options)
  }

  async resume(topic: string, group: string, options: CallOptions = {}): Promise<void> {
    checkOptions('groups.resume()', options, SIGNAL)
    await this.alter(topic, group, { paused: false }, options)
  }

  /**
   * Continues elsewhere, backwards too. Records that members hold are taken from them.
   *
   * @param to also an offset, which then counts in each of the partitions; or a record, for its partition
   * @returns where the group was, and where it is
   */
  async seek(
    topic: string,
    group: string,
    to: GroupStart | { readonly offset: number } | RecordName,
    options: SeekOptions = {},
  ): Promise<SoughtPartition[]> {
    checkOptions('groups.seek()', options, ['partitions', 'dryRun', 'signal'])
    if (options.partitions?.length === 0) return []
    const named = typeof to === 'object' && 'partition' in to && to.partition !== undefined ? [to.partition] : []
    const { partitions = named, dryRun = false, signal } = options
    for (const partition of partitions) checkNumber('partition', partition)
    const request = { topic, group, to: seekPosition(to), partitions: [...partitions], dryRun }
    const answer = await this.#directory.change(({ groups }, call) => groups.seekGroup(request, call), signal)
    return answer.partitions.map(({ partition, from, to: now }) => ({ partition, from: Number(from), to: Number(now) }))
  }

  /** Hands out parked records again. @returns how many */
  retry(topic: string, group: string, options: ParkedOptions | MatchingOptions = {}): Promise<number> {
    return this.#release('retry', { topic, group, drop: false }, options)
  }

  /** Never hands out parked records again. @returns how many */
  drop(topic: string, group: string, options: ParkedOptions | MatchingOptions = {}): Promise<number> {
    return this.#release('drop', { topic, group, drop: true }, options)
  }

  /**
   * Takes records from members that have them for too long, and gives them to others: the `signal` of their handlers fires,
   * and their results do not count.
   *
   * @returns how many
   */
  async takeBack(topic: string, group: string, options: TakeBackOptions = {}): Promise<number> {
    checkOptions('groups.takeBack()', options, ['member', 'partition', 'offsets', 'signal'])
    const { member = 0, signal } = options
    const request = { topic, group, member: BigInt(checkNumber('member', member)), ...wireRecords(options) }
    if (options.offsets?.length === 0) return 0
    return (await this.#directory.callOnce(({ groups }, call) => groups.takeBack(request, call), signal)).taken
  }

  /**
   * Ends a record for the group, whether it waits, is parked or is being handled: then the `signal` of its handler fires, and
   * its result does not count.
   *
   * @returns false: it was over before
   * @throws OFFSET_OUT_OF_RANGE for one that is not there, or that is far ahead of the group
   */
  async cancel(topic: string, group: string, record: RecordName, options: CallOptions = {}): Promise<boolean> {
    checkOptions('groups.cancel()', options, SIGNAL)
    const request = { topic, group, ...wireName(record) }
    const { signal } = options
    const cancel = () => this.#directory.callOnce(({ groups }, call) => groups.cancelRecord(request, call), signal)
    return (await this.#directory.inTurn(topic, request.partition, cancel, signal)).cancelled
  }

  /** Where a record is for the group. @throws OFFSET_OUT_OF_RANGE for one that is not there yet */
  async find(topic: string, group: string, record: RecordName, options: CallOptions = {}): Promise<FoundRecord> {
    checkOptions('groups.find()', options, SIGNAL)
    const request = { topic, group, ...wireName(record) }
    const { signal } = options
    const find = () => this.#directory.call(({ groups }, call) => groups.findRecord(request, call), signal)
    return foundRecord(await this.#directory.inTurn(topic, request.partition, find, signal))
  }

  /**
   * Waits for a record: gives what `find` says, and again when that has changed, such as the report of its handler. The last
   * state is `done`, `parked` or `removed`. It asks at least twice a second, and may miss what lasts less.
   *
   * @throws as `find`; CANCELLED
   */
  async *follow(
    topic: string,
    group: string,
    record: RecordName,
    options: CallOptions = {},
  ): AsyncGenerator<FoundRecord, void, undefined> {
    checkOptions('groups.follow()', options, SIGNAL)
    yield* followRecord(() => this.find(topic, group, record, options), options.signal)
  }

  /** @deprecated use `retry` or `drop` */
  async releaseParked(topic: string, group: string, options: ReleaseOptions = {}): Promise<number> {
    checkOptions('groups.releaseParked()', options, [...PARKED, 'drop'])
    const { drop = false, ...others } = options
    return await this.#release('releaseParked', { topic, group, drop }, others)
  }

  async #release(
    name: string,
    what: { readonly topic: string; readonly group: string; readonly drop: boolean },
    options: ParkedOptions | MatchingOptions,
  ): Promise<number> {
    checkOptions(`groups.${name}()`, options, PARKED)
    const { offsets, signal }: ParkedOptions = options
    const { reason, parkedBefore, max }: MatchingOptions = options
    if (what.drop && reason === '')
      throw new MillraceError('INVALID_ARGUMENT', 'reason: is empty; leave it out to drop all')
    if (reason !== undefined || parkedBefore !== undefined || max !== undefined) {
      const matched = { ...what, ...wireMatching(options) }
      return (await this.#directory.callOnce(({ groups }, call) => groups.releaseMatching(matched, call), signal))
        .released
    }
    const request = { ...what, ...wireRecords(options) }
    // On the wire, an empty list means all.
    if (offsets?.length === 0) return 0
    const answer = await this.#directory.change(({ groups }, call) => groups.releaseParked(request, call), signal)
    return answer.released
  }

  /** Its members end with GROUP_DELETED. */
  async delete(topic: string, group: string, options: CallOptions = {}): Promise<void> {
    checkOptions('groups.delete()', options, SIGNAL)
    await this.#directory.callOnce(({ groups }, call) => groups.deleteGroup({ topic, group }, call), options.signal)
  }
}

/** @throws INVALID_ARGUMENT */
function wireRecords({ partition, offsets = [] }: ParkedOptions): { offsets: bigint[]; partition?: number } {
  if (partition !== undefined) checkNumber('partition', partition)
  for (const offset of offsets) checkNumber('offset', offset)
  return { offsets: offsets.map(BigInt), ...(partition !== undefined && { partition }) }
}

/** @throws INVALID_ARGUMENT */
function wireMatching(options: MatchingOptions & Pick<ParkedOptions, 'offsets'>): {
  error: string
  recordsMax: number
  parkedBefore?: bigint
  partition?: number
} {
  const { partition, offsets, reason = '', parkedBefore, max } = options
  if (offsets !== undefined)
    throw new MillraceError('INVALID_ARGUMENT', 'offsets: leave out reason, parkedBefore and max')
  if (partition !== undefined) checkNumber('partition', partition)
  return {
    error: reason,
    recordsMax: max === undefined ? 0 : checkNumber('releaseMax', max, 'max'),
    ...(parkedBefore !== undefined && {
      parkedBefore: BigInt(checkNumber('time', Number(parkedBefore), 'parkedBefore')),
    }),
    ...(partition !== undefined && { partition }),
  }
}

function seekPosition(to: GroupStart | { readonly offset: number }): { position: StartPosition['position'] } {
  if (typeof to !== 'object' || !('offset' in to)) return startPosition(to)
  // A record has further members.
  if (!('partition' in to)) checkOptions('a position', to, ['offset'])
  return { position: { case: 'offset', value: BigInt(checkNumber('offset', to.offset)) } }
}

/** @throws UNSUPPORTED where a node was too old to know a setting, and left it out */
function checkKnown(settings: GroupSettings, group: WireGroup | undefined): void {
  const answered = fieldsIn(GROUP_FIELDS, group?.settings ?? {})
  const unknown = Object.keys(groupSettings(settings)).find(name => !Object.hasOwn(answered, name))
  if (unknown === undefined) return
  throw new MillraceError('UNSUPPORTED', `${unknown}: the node that answered does not know it yet; upgrade all nodes`)
}

function present(group: WireGroup | undefined): WireGroup {
  if (group === undefined) throw new MillraceError('INTERNAL', 'a broker answers a call about a group without it')
  return group
}

/** A node that does not know a setting yet has its default. */
function described({ topic, group, order, settings }: WireGroup): ConsumerGroup {
  const known = { ...defaultsOf(GROUP_FIELDS), ...fieldsIn(GROUP_FIELDS, settings ?? {}) }
  return { topic, group, ...known, order: orderName(order) ?? 'key' }
}

function partitionOf(partition: WirePartition): GroupPartition {
  const { highWatermark, cursor, unsettled, oldestTime, removed, stoppedAt, members, failed } = partition
  return {
    partition: partition.partition,
    leaderNode: partition.leaderNode,
    ...(partition.haltReason && { haltReason: partition.haltReason }),
    highWatermark: Number(highWatermark),
    cursor: Number(cursor),
    unsettled: Number(unsettled),
    oldestTime: numberOf(oldestTime),
    oldestOpenTime: numberOf(partition.oldestOpenTime),
    handedOut: partition.handedOut,
    waiting: partition.waiting,
    parked: partition.parked,
    removed: Number(removed),
    stoppedAt: Number(stoppedAt),
    full: partition.full,
    members: members.map(groupMember),
    failed: failed.map(failedRecord),
    handedOutRecords: partition.handedOutRecords.map(openRecord),
    waitingRecords: partition.waitingRecords.map(openRecord),
    parkedRecords: partition.parkedRecords.map(openRecord),
  }
}
