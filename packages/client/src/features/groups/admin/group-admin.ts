/** Consumer group administration. Any node accepts these calls. */

import {
  groupChangeWarnings,
  orderName,
  plainSought,
  type StartPosition,
  type ConsumerGroup as WireGroup,
  type GroupPartition as WirePartition,
} from '@millrace/proto'
import {
  assertSameSettings,
  checkNumber,
  checkOptions,
  defaultsOf,
  descriptionGap,
  fieldsIn,
  GROUP_FIELDS,
  groupTexts,
  MillraceError,
  namedGroupTexts,
  numbersOf,
  pageGap,
} from '@millrace/record'
import { toCaller } from '../../../base/caller-error.ts'
import { warn } from '../../../base/warning.ts'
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
  wireLetters,
} from '../group-options.ts'
import { type BlockedKey, blockedKey, type PauseOptions } from './blocked-keys.ts'
import { type FoundRecord, followRecord, type RecordName } from './found-record.ts'
import { type LatestOf, locateJob } from './located-job.ts'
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
  wireKey,
  wireState,
} from './open-records.ts'
import { type WaitOptions, waitForJob } from './wait-for-job.ts'
import { type GatherOptions, wholeAnswer } from './whole-answer.ts'

/** The settings, with defaults filled in. Mapping over `keyof` keeps their docstrings. */
type StoredSettings = {
  readonly [Name in keyof Omit<GroupSettings, 'deadLetters'>]-?: NonNullable<GroupSettings[Name]>
}

/** A consumer group and its settings. */
export interface ConsumerGroup extends StoredSettings {
  /** The name of the topic that the group consumes. */
  readonly topic: string
  /** The group's name, which is unique within its topic. */
  readonly group: string
  /** Which records are handled sequentially: those of one key, those of one partition, or none. */
  readonly order: 'key' | 'none' | 'partition'
  /** Whether hand-outs are paused. */
  readonly paused: boolean
  /** Absent if the group sends no dead letters. */
  readonly deadLetters?: {
    /** The name of the topic that receives the letters. */
    readonly topic: string
    /** Whether a parked record is dropped when its letter is sent. */
    readonly drop: boolean
  }
}

/** A consumer group's progress in one partition. */
export interface GroupPartition {
  /** The partition's number, from 0. */
  readonly partition: number
  /** Node id of the leader. With `partial`, it is 0 if no leader responded, and the other fields are then unknown. */
  readonly leaderNode: number
  /** Why all replicas of the partition have halted. Absent while any replica can make progress. */
  readonly haltReason?: string
  /** The offset after the partition's last committed record. */
  readonly highWatermark: number
  /** Every record below this offset is done, awaits redelivery, or is parked. */
  readonly cursor: number
  /** The lag: the number of records that are not done. */
  readonly unsettled: number
  /** When the oldest unsettled record was appended, in milliseconds since 1970. */
  readonly oldestTime: number | undefined
  /** When the oldest unsettled record that is not parked was appended, in milliseconds since 1970. */
  readonly oldestOpenTime: number | undefined
  /** Number of records that workers hold. */
  readonly handedOut: number
  /** Number of failed records that await redelivery. */
  readonly waiting: number
  /** Number of records that are parked until they are retried or dropped. */
  readonly parked: number
  /** Number of records that retention removed before they were done. */
  readonly removed: number
  /**
   * Index of a log entry that contradicts the consumer group's state, or 0 if none. Hand-outs in this partition stop
   * until a seek.
   */
  readonly stoppedAt: number
  /** Whether hand-outs of new records have stopped because too many records have failed, are held by members, or wait for blocked keys. */
  readonly full: boolean
  /** Number of records that wait for their keys although the group has gone far past them. */
  readonly deferred: number
  /** Set if `full` is due to these records: the key that has most of them. */
  readonly blockingKey?: BlockedKey
  /** Number of keys that wait until their parked records are retried or dropped. With `order: 'partition'`, 1 stands for all. */
  readonly parkedKeys: number
  /** Number of keys that are paused in this partition. */
  readonly pausedKeys: number
  /** Number of dead letters that have not reached their topic. */
  readonly lettersWaiting: number
  /** Why some of them cannot be sent. Absent while nothing hinders them. */
  readonly lettersReason?: string
  /** The workers that are connected to this partition, or still hold its records. */
  readonly members: readonly GroupMember[]
  /** The oldest records that failed. */
  readonly failed: readonly FailedRecord[]
  /**
   * The records that members have held longest. Use `openRecords` to list all handed-out, waiting or parked records.
   */
  readonly handedOutRecords: readonly OpenRecord[]
  /** The oldest records that await redelivery. */
  readonly waitingRecords: readonly OpenRecord[]
  /** The oldest parked records. `parked` counts all of them. */
  readonly parkedRecords: readonly OpenRecord[]
}

export interface GroupDescription extends ConsumerGroup {
  /** The group's progress in each partition, in the order of their numbers. */
  readonly partitions: readonly GroupPartition[]
  /**
   * Kafka consumers of the topic, including those without a partition. Each also appears in `members` of its
   * partitions.
   */
  readonly kafkaMembers: readonly GroupMember[]
}

/** Options of `groups.seek()`. */
export interface SeekOptions extends CallOptions {
  /** Partitions to seek in. Default: all. An empty list selects none. */
  readonly partitions?: readonly number[] | undefined
  /** Cancels the unfinished records before the position, except parked ones. */
  readonly skip?: boolean | undefined
  /** Returns the result of the seek without performing it. */
  readonly dryRun?: boolean | undefined
}

/** A partition's offsets before and after `groups.seek()`. */
export interface SoughtPartition {
  /** The partition's number, from 0. */
  readonly partition: number
  /** The group's cursor before the seek. */
  readonly from: number
  /** The offset from which all records run. */
  readonly to: number
  /** Number of records before `to` that stay unfinished, such as parked ones. Absent if there are none. */
  readonly kept?: number
  /** Number of unfinished records before `to` that the seek cancels. Absent if there are none. */
  readonly skipped?: number
}

/** Selects records by partition and offset. */
export interface ParkedOptions extends CallOptions {
  /** Selects only records of this partition. Default: all partitions. */
  readonly partition?: number | undefined
  /** Selects only records at these offsets. Default: all. An empty list selects none. */
  readonly offsets?: readonly number[] | undefined
}

/** Chooses parked records by their key, and by why and when they were parked, instead of by `offsets`. */
export interface MatchingOptions extends Omit<ParkedOptions, 'offsets'> {
  /** Selects only records with this key: its text, or a record's `keyBytes`. Needs the permission `read`, and feature level 22. */
  readonly key?: string | Uint8Array
  /**
   * Selects only records that failed with this reason; `#` matches any number. `drop` compares all other numbers
   * exactly, while `retry` compares only status codes, as in `HTTP 404`. Needs the permission `read` or `consume`.
   */
  readonly reason?: string | undefined
  /** Selects only records parked before this time, given as a `Date` or in milliseconds since 1970. */
  readonly parkedBefore?: number | Date | undefined
  /** Selects only the first `max` matching records. Default: all. */
  readonly max?: number | undefined
}

export interface TakeBackOptions extends ParkedOptions {
  /** Selects only records held by this member. */
  readonly member?: number | undefined
}

export interface ReleaseOptions extends ParkedOptions {
  /** Drops the parked records permanently instead of retrying them. */
  readonly drop?: boolean | undefined
}

const SETTINGS = [...Object.keys(numbersOf(GROUP_FIELDS)), 'deadLetters', 'passParked']
const PARKED = ['partition', 'offsets', 'key', 'reason', 'parkedBefore', 'max', 'signal']
/** The other properties of appended, received and listed records, which `retry` ignores. */
const RECORD = [
  'timestamp',
  'duplicate',
  'state',
  'attempts',
  'deaths',
  'dueTime',
  'error',
  'since',
  'member',
  'report',
  'key',
  'paused',
]
const SIGNAL = ['signal']

/** Manages consumer groups and their unfinished records. It is available as `client.groups`. */
export class GroupAdmin {
  readonly #directory: ClusterDirectory

  constructor(directory: ClusterDirectory) {
    this.#directory = directory
  }

  /**
   * Creates the consumer group unless it exists. In an existing group, the named settings take effect as they do
   * with `consume`. Waits up to `connectTimeoutMs` for a node to respond.
   *
   * @returns whether the group was created
   * @throws SETTINGS_DIFFER for another order, and for a change of what an operator has set without the permission `manage`
   */
  async ensure(topic: string, group: string, options: NewGroupOptions & CallOptions = {}): Promise<boolean> {
    checkOptions('groups.ensure()', options, ['start', 'order', ...SETTINGS, 'signal'])
    const request = { topic, group: checkGroup(group), options: groupOptions(options) }
    const answer = await this.#directory.ensure(({ groups }, call) => groups.createGroup(request, call), options.signal)
    if (answer.created) checkKnown(options, answer.group)
    else if (!answer.isCompared) compareWithExisting(present(answer.group), options)
    return answer.created
  }

  /** Lists the consumer groups of `topic`, or of all topics if it is omitted. */
  async list(topic = '', options: CallOptions = {}): Promise<ConsumerGroup[]> {
    checkOptions('groups.list()', options, SIGNAL)
    const answer = await this.#directory.call(({ groups }, call) => groups.listGroups({ topic }, call), options.signal)
    return answer.groups.map(described)
  }

  /**
   * Returns a consumer group's settings, members and progress per partition.
   * @throws NO_LEADER or PARTITION_HALTED if a partition's counts are unknown; UNKNOWN_TOPIC, UNKNOWN_GROUP, like every
   * method that needs an existing group
   */
  async describe(topic: string, group: string, options: GatherOptions = {}): Promise<GroupDescription> {
    checkOptions('groups.describe()', options, ['partial', 'signal'])
    const request = { topic, group }
    const answer = await wholeAnswer(
      this.#directory,
      ({ groups }, call) => groups.describeGroup(request, call),
      description => descriptionGap(request, description),
      options,
    )
    return {
      ...described(present(answer.group)),
      partitions: answer.partitions.map(partitionOf),
      kafkaMembers: answer.kafkaMembers.map(groupMember),
    }
  }

  /**
   * Returns one page of the open records: those that are handed out, await redelivery, or are parked.
   *
   * @param options `after` is the previous page's `next`; `max` is the page size (default 100, at most 1,000)
   * @throws NO_LEADER if a partition does not respond
   */
  async openRecords(
    topic: string,
    group: string,
    options: OpenRecordsOptions &
      GatherOptions & { readonly after?: OpenRecordsPage['next']; readonly max?: number | undefined } = {},
  ): Promise<OpenRecordsPage> {
    checkOptions('groups.openRecords()', options, [
      'state',
      'reason',
      'member',
      'key',
      'after',
      'max',
      'partial',
      'signal',
    ])
    const { state, reason = '', member = 0, after, max = 0 } = options
    checkNumber('pageMax', max, 'max')
    const key = wireKey(options)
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
      ...(key && { key }),
    }
    const answer = await wholeAnswer(
      this.#directory,
      ({ groups }, call) => groups.listOpenRecords(request, call),
      page => pageGap(request, page),
      options,
    )
    if (key !== undefined && !answer.isByKey) throw unknownToNode('key')
    const records = answer.records.map(openRecord)
    return {
      records,
      reasons: answer.reasons.map(({ error, records: count, lastTime }) => {
        return { reason: error, records: count, lastTime: numberOf(lastTime) }
      }),
      next: answer.more ? records.at(-1) : undefined,
      partitions: answer.partitions,
      nodesMissing: answer.nodesMissing,
    }
  }

  /**
   * Iterates over all records that are handed out, await redelivery, or are parked.
   *
   * @throws UNREACHABLE if a partition does not respond, because the list would be incomplete
   */
  async *allOpenRecords(
    topic: string,
    group: string,
    options: OpenRecordsOptions = {},
  ): AsyncGenerator<OpenRecord, void, undefined> {
    checkOptions('groups.allOpenRecords()', options, ['state', 'reason', 'member', 'key', 'signal'])
    let next: OpenRecordsPage['next']
    do {
      const page = await this.openRecords(topic, group, {
        ...options,
        partial: true,
        max: 1_000,
        ...(next && { after: next }),
      })
      if (page.nodesMissing.length > 0) {
        const nodes = page.nodesMissing.join(', ')
        throw new MillraceError('UNREACHABLE', `open records of ${group}: a partition on node ${nodes} does not answer`)
      }
      yield* page.records
      next = page.next
    } while (next !== undefined)
  }

  /** Changes the given settings of a consumer group and keeps the others. */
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

  /**
   * Stops hand-outs until `resume`, for the whole group or for one key. Running handlers finish. Workers return the key's
   * other records, but keep those of a paused group. After a failure, some partitions may have paused the key: call again.
   *
   * @throws INVALID_ARGUMENT for a key of a group with the order `partition`; THROTTLED at 65,536 paused keys
   */
  async pause(topic: string, group: string, options: PauseOptions = {}): Promise<void> {
    checkOptions('groups.pause()', options, ['key', 'signal'])
    const { signal } = options
    const key = wireKey(options)
    if (key === undefined) await this.alter(topic, group, { paused: true }, { signal })
    else await this.#directory.change(({ groups }, call) => groups.pauseKey({ topic, group, key }, call), signal)
  }

  /**
   * Resumes the group, one key, or an item of `pausedKeys`. A key continues in order, with its oldest record. The pauses of the
   * group and of its keys are independent.
   */
  async resume(topic: string, group: string, options: PauseOptions | (BlockedKey & CallOptions) = {}): Promise<void> {
    checkOptions('groups.resume()', options, ['key', 'id', 'signal'], ['reason', 'records', 'oldestTime', 'pausedTime'])
    const { signal } = options
    const key = 'id' in options ? { id: String(options.id) } : 'key' in options && { key: wireKey(options)! }
    if (key === false) await this.alter(topic, group, { paused: false }, { signal })
    else await this.#directory.change(({ groups }, call) => groups.resumeKey({ topic, group, ...key }, call), signal)
  }

  /** Lists all paused keys, those with the oldest pause first. Needs feature level 22. */
  async pausedKeys(topic: string, group: string, options: CallOptions = {}): Promise<BlockedKey[]> {
    checkOptions('groups.pausedKeys()', options, SIGNAL)
    const keys: BlockedKey[] = []
    for (let more = true; more; ) {
      const request = { topic, group, onlyPaused: true, after: keys.at(-1)?.id ?? '', size: 1_000 }
      const page = await this.#directory.call(
        ({ groups }, call) => groups.listBlockedKeys(request, call),
        options.signal,
      )
      keys.push(...page.keys.map(blockedKey))
      more = page.more
      if (more && keys.at(-1)!.id === '')
        throw new MillraceError(
          'PERMISSION_DENIED',
          `listing over 1,000 paused keys needs read, consume or manage on ${topic}`,
        )
    }
    return keys.sort((a, b) => a.pausedTime! - b.pausedTime!)
  }

  /**
   * Moves the consumer group's position forwards or backwards, and revokes the records that members hold. A seek ends no
   * parked record, and skips others only with `skip`, at `'latest'`, or at an offset behind a backlog. Warns if the group
   * skips the tombstone of an erased key.
   *
   * @param to `'earliest'`, `'latest'`, `{ time }`, an `{ offset }` for every selected partition, or a record (for its
   * partition only)
   * @returns the old and new offset of each partition
   */
  async seek(
    topic: string,
    group: string,
    to: GroupStart | { readonly offset: number } | RecordName,
    options: SeekOptions = {},
  ): Promise<SoughtPartition[]> {
    checkOptions('groups.seek()', options, ['partitions', 'skip', 'dryRun', 'signal'])
    if (options.partitions?.length === 0) return []
    const named = typeof to === 'object' && 'partition' in to && to.partition !== undefined ? [to.partition] : []
    const { partitions = named, skip = false, dryRun = false, signal } = options
    for (const partition of partitions) checkNumber('partition', partition)
    const request = { topic, group, to: seekPosition(to), partitions: [...partitions], skip, dryRun }
    const answer = await this.#directory.change(({ groups }, call) => groups.seekGroup(request, call), signal)
    warnOfChange(request, answer)
    return answer.partitions.map(plainSought)
  }

  /**
   * Redelivers parked records: all, a selection, or one that is named by its `partition` and `offset`. Their
   * keys continue behind them. Warns if later records were allowed to pass one.
   * @returns the number of records
   */
  async retry(
    topic: string,
    group: string,
    options: ParkedOptions | MatchingOptions | (RecordName & CallOptions) = {},
  ): Promise<number> {
    const selection = isRecord(options) ? selectRecord(topic, options) : options
    return await this.#release('retry', { topic, group, drop: false }, selection)
  }

  /**
   * Ends the delay of failed and released records: all, or those of one key or partition. They keep their counts of
   * attempts.
   *
   * @returns the number of records
   */
  async retryNow(
    topic: string,
    group: string,
    options: Pick<MatchingOptions, 'key' | 'partition' | 'signal'> = {},
  ): Promise<number> {
    checkOptions('groups.retryNow()', options, ['partition', 'key', 'signal'])
    const key = wireKey(options)
    const request = { topic, group, waiting: true, ...(key && { key }), ...wireMatching(options) }
    return (await this.#directory.change(({ groups }, call) => groups.releaseKey(request, call), options.signal))
      .released
  }

  /**
   * Drops parked records, so that they are never redelivered, and their keys continue. Warns if one is the tombstone of
   * an erased key.
   * @returns the number of records
   */
  drop(topic: string, group: string, options: ParkedOptions | MatchingOptions = {}): Promise<number> {
    return this.#release('drop', { topic, group, drop: true }, options)
  }

  /**
   * Revokes records from members, such as stuck ones, and hands them to others. The `signal` of each affected handler
   * fires, and its settlement is ignored.
   *
   * @returns the number of records
   */
  async takeBack(topic: string, group: string, options: TakeBackOptions = {}): Promise<number> {
    checkOptions('groups.takeBack()', options, ['member', 'partition', 'offsets', 'signal'])
    const { member = 0, signal } = options
    const request = { topic, group, member: BigInt(checkNumber('member', member)), ...wireRecords(options) }
    if (options.offsets?.length === 0) return 0
    return (await this.#directory.callOnce(({ groups }, call) => groups.takeBack(request, call), signal)).taken
  }

  /**
   * Cancels a record for this consumer group, whether it is waiting, parked or being handled. The `signal` of a running
   * handler fires, and its settlement is ignored.
   *
   * @returns false if the record had already finished, or the key has no job
   * @throws OFFSET_OUT_OF_RANGE if the record does not exist or is far ahead of the group
   */
  async cancel(
    topic: string,
    group: string,
    record: RecordName | LatestOf,
    options: CallOptions = {},
  ): Promise<boolean> {
    checkOptions('groups.cancel()', options, SIGNAL)
    const { signal } = options
    const job = await locateJob(this.#directory, { topic, group }, record, signal)
    if (job === undefined) return false
    const { request } = job
    const cancel = () => this.#directory.callOnce(({ groups }, call) => groups.cancelRecord(request, call), signal)
    const answer = await this.#directory.runQueued(topic, request.partition, cancel, signal)
    warnOfChange(request, answer)
    return answer.cancelled
  }

  /**
   * Returns a record's state in the consumer group, or undefined for a key that has no job.
   * @throws OFFSET_OUT_OF_RANGE if the record does not exist yet
   */
  find(topic: string, group: string, record: RecordName, options?: CallOptions): Promise<FoundRecord>
  find(
    topic: string,
    group: string,
    record: RecordName | LatestOf,
    options?: CallOptions,
  ): Promise<FoundRecord | undefined>
  // `ReturnType` sees only the last signature, and earlier programs expect no `undefined` there.
  find(topic: string, group: string, record: RecordName, options?: CallOptions): Promise<FoundRecord>
  async find(
    topic: string,
    group: string,
    record: RecordName | LatestOf,
    options: CallOptions = {},
  ): Promise<FoundRecord | undefined> {
    checkOptions('groups.find()', options, SIGNAL)
    return await (await locateJob(this.#directory, { topic, group }, record, options.signal))?.find()
  }

  /**
   * Yields a record's state (see {@link find}) and then each change, including progress reports, until the state is
   * `done`, `parked` or `removed`. Polls at least twice a second and may miss shorter-lived states. Yields nothing for a
   * key that has no job.
   *
   * @throws the errors of `find`; TOPIC_REPLACED; CANCELLED
   */
  async *follow(
    topic: string,
    group: string,
    record: RecordName | LatestOf,
    options: CallOptions = {},
  ): AsyncGenerator<FoundRecord, void, undefined> {
    checkOptions('groups.follow()', options, SIGNAL)
    const job = await locateJob(this.#directory, { topic, group }, record, options.signal)
    if (job !== undefined) yield* followRecord(job.find, options.signal)
  }

  /**
   * Resolves when the consumer group has done a job, and the job's results are readable. Until `timeoutMs`, it also waits
   * for unreachable nodes, and for a group that does not exist yet. It never cancels the job.
   *
   * @example
   * orders.consume({ group: 'pay' }).run(({ value }) => charge(value))
   * const job = await orders.append({ key: 'order-7', value: order })
   * await client.groups.wait('orders', 'pay', job, { timeoutMs: 30_000 })
   * @throws JOB_NOT_DONE for every other end and for a key without a job, with `state`, `outcome` and a parked job's `error`
   * in `details`; WAIT_TIMEOUT; CANCELLED; OFFSET_OUT_OF_RANGE if the offset has a record with another `timestamp`; the other
   * errors of `follow`
   */
  async wait(topic: string, group: string, record: RecordName | LatestOf, options: WaitOptions = {}): Promise<void> {
    checkOptions('groups.wait()', options, ['timeoutMs', 'signal'])
    await waitForJob(this.#directory, { topic, group }, record, options).catch(toCaller)
  }

  /**
   * Retries parked records, or drops them with `drop`.
   * @deprecated use `retry` or `drop`
   */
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
    const key = wireKey(options as MatchingOptions)
    if (key !== undefined || reason !== undefined || parkedBefore !== undefined || max !== undefined) {
      const matched = { ...what, ...wireMatching(options) }
      const answer = await this.#directory.callOnce<{ released: number; unreadTombstones: number; overtaken: number }>(
        ({ groups }, call) =>
          key ? groups.releaseKey({ ...matched, key }, call) : groups.releaseMatching(matched, call),
        signal,
      )
      warnOfChange(what, answer)
      return answer.released
    }
    const request = { ...what, ...wireRecords(options) }
    // On the wire, an empty offset list would select all records.
    if (offsets?.length === 0) return 0
    const answer = await this.#directory.change(({ groups }, call) => groups.releaseParked(request, call), signal)
    warnOfChange(what, answer)
    return answer.released
  }

  /** Deletes a consumer group. Its members fail with GROUP_DELETED. */
  async delete(topic: string, group: string, options: CallOptions = {}): Promise<void> {
    checkOptions('groups.delete()', options, SIGNAL)
    await this.#directory.callOnce(({ groups }, call) => groups.deleteGroup({ topic, group }, call), options.signal)
  }
}

function warnOfChange(...call: Parameters<typeof groupChangeWarnings>): void {
  for (const warning of groupChangeWarnings(...call)) warn(warning)
}

function isRecord(options: unknown): options is RecordName {
  return typeof options === 'object' && options !== null && 'offset' in options && options.offset !== undefined
}

function selectRecord(topic: string, record: RecordName & CallOptions & { readonly topic?: string }): ParkedOptions {
  checkOptions('groups.retry() with an offset', record, ['topic', 'partition', 'offset', 'signal'], RECORD)
  if (record.topic !== undefined && record.topic !== topic)
    throw new MillraceError('INVALID_ARGUMENT', `the record belongs to topic ${record.topic}, not to ${topic}`)
  return { partition: checkNumber('partition', record.partition), offsets: [record.offset], signal: record.signal }
}

function wireRecords({ partition, offsets = [] }: ParkedOptions): { offsets: bigint[]; partition?: number } {
  if (partition !== undefined) checkNumber('partition', partition)
  for (const offset of offsets) checkNumber('offset', offset)
  return { offsets: offsets.map(BigInt), ...(partition !== undefined && { partition }) }
}

function wireMatching(options: MatchingOptions & Pick<ParkedOptions, 'offsets'>): {
  error: string
  recordsMax: number
  parkedBefore?: bigint
  partition?: number
} {
  const { partition, offsets, reason = '', parkedBefore, max } = options
  if (offsets !== undefined)
    throw new MillraceError('INVALID_ARGUMENT', 'offsets: leave out key, reason, parkedBefore and max')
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
  // A record passed as the position has additional properties, so skip the check for unknown ones.
  if (!('partition' in to)) checkOptions('a position', to, ['offset'])
  return { position: { case: 'offset', value: BigInt(checkNumber('offset', to.offset)) } }
}

/**
 * Compares the settings for a node that is too old to do so.
 * @throws SETTINGS_DIFFER; UNSUPPORTED if the options ask for dead letters and the node knows none
 */
export function compareWithExisting(existing: WireGroup, options: NewGroupOptions): void {
  checkKnown({ deadLetters: options.deadLetters }, existing)
  const { topic, group, ...settings } = described(existing)
  const deadLetters = options.deadLetters === undefined ? undefined : wireLetters(options.deadLetters)
  assertSameSettings({
    topic,
    group,
    wanted: namedGroupTexts({ ...options, deadLetters }),
    current: groupTexts(settings),
  })
}

/** @throws UNSUPPORTED if an older node ignored one of the settings */
function checkKnown(settings: GroupSettings, group: WireGroup | undefined): void {
  const answered = group?.settings ?? {}
  const unknown = Object.keys(groupSettings({ ...settings, deadLetters: settings.deadLetters ?? undefined })).find(
    name => !Object.hasOwn(answered, name),
  )
  if (unknown === undefined) return
  throw unknownToNode(unknown)
}

function unknownToNode(option: string): MillraceError {
  return new MillraceError('UNSUPPORTED', `${option}: the responding node does not support it; upgrade all nodes`)
}

function present(group: WireGroup | undefined): WireGroup {
  if (group === undefined) throw new MillraceError('INTERNAL', 'the broker returned no consumer group')
  return group
}

/** Decodes a consumer group, filling in defaults for settings that an older node omits. */
function described({ topic, group, order, settings }: WireGroup): ConsumerGroup {
  const known = { ...defaultsOf(GROUP_FIELDS), ...fieldsIn(GROUP_FIELDS, settings ?? {}) }
  const letters = settings?.deadLetters
  const deadLetters = letters?.topic ? { deadLetters: { topic: letters.topic, drop: letters.drop } } : {}
  return { topic, group, ...known, order: orderName(order) ?? 'key', ...deadLetters }
}

function partitionOf(partition: WirePartition): GroupPartition {
  return {
    partition: partition.partition,
    leaderNode: partition.leaderNode,
    ...(partition.haltReason && { haltReason: partition.haltReason }),
    highWatermark: Number(partition.highWatermark),
    cursor: Number(partition.cursor),
    unsettled: Number(partition.unsettled),
    oldestTime: numberOf(partition.oldestTime),
    oldestOpenTime: numberOf(partition.oldestOpenTime),
    handedOut: partition.handedOut,
    waiting: partition.waiting,
    parked: partition.parked,
    removed: Number(partition.removed),
    stoppedAt: Number(partition.stoppedAt),
    full: partition.full,
    deferred: Number(partition.deferred),
    ...(partition.blockingKey && { blockingKey: blockedKey(partition.blockingKey) }),
    parkedKeys: partition.parkedKeys,
    pausedKeys: partition.pausedKeys,
    lettersWaiting: partition.lettersWaiting,
    ...(partition.lettersReason && { lettersReason: partition.lettersReason }),
    members: partition.members.map(groupMember),
    failed: partition.failed.map(failedRecord),
    handedOutRecords: partition.handedOutRecords.map(openRecord),
    waitingRecords: partition.waitingRecords.map(openRecord),
    parkedRecords: partition.parkedRecords.map(openRecord),
  }
}
