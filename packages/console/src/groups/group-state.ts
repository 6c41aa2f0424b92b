/** Diagnoses a consumer group's health and bottleneck from its counters. */
import { count, counted, duration, rate } from '../base/quantities.ts'
import type { Answer } from '../base/wire.ts'

type Described = Answer<'GroupService', 'describeGroup'>
export type GroupRow = Answer<'ConsoleService', 'listGroupRows'>['groups'][number]

export interface GroupNumbers {
  readonly isPaused: boolean
  /** Number of records that have not been handed out yet. */
  readonly open: number
  readonly oldestTime: number | undefined
  readonly handedOut: number
  readonly heldSince: number | undefined
  /** Number of records that wait for a retry. */
  readonly waiting: number
  /**
   * Number of records that cannot be handed out yet: in backoff, behind a record of their key that is in backoff, or
   * held by a key limit.
   */
  readonly delayed: number
  /** Records done per second, from the nodes' history. */
  readonly rate: number
  readonly parked: number
  readonly removed: number
  readonly members: number
  readonly heldBack: number
  readonly stopped: number
  readonly missing: number
  readonly appended: number
  readonly done: number
  /** The consumer group's rate limit in records per second; 0 means unlimited. */
  readonly rateMax: number
  readonly hasKeyLimits: boolean
  /** Counts of Kafka consumers and partitions. Available from DescribeGroup, but not from the group list. */
  readonly kafka?: { readonly members: number; readonly partitions: number }
}

export function numbersOfRow(row: GroupRow): GroupNumbers {
  return {
    isPaused: row.group!.settings!.paused === true,
    open: Number(row.open),
    oldestTime: optional(row.oldestTime),
    handedOut: row.handedOut,
    heldSince: optional(row.heldSince),
    waiting: row.waiting,
    delayed: row.delayed,
    rate: row.rate,
    parked: row.parked,
    removed: Number(row.removed),
    members: row.members,
    heldBack: row.heldBack,
    stopped: row.stopped,
    missing: row.partitionsMissing,
    appended: Number(row.appended),
    done: Number(row.done),
    rateMax: row.group!.settings!.ratePerSecond ?? 0,
    hasKeyLimits: hasKeyLimits(row.group),
  }
}

/** @param row the consumer group's list row, which adds the delayed count; needed while records wait for a retry */
export function numbersOf({ group, partitions, kafkaMembers }: Described, row?: GroupRow): GroupNumbers {
  const sum = (read: (partition: Described['partitions'][number]) => number): number =>
    partitions.reduce((total, partition) => total + read(partition), 0)
  const members = [...partitions.flatMap(partition => partition.members), ...kafkaMembers]
  const unsettled = sum(({ unsettled: records }) => Number(records))
  const handedOut = sum(partition => partition.handedOut)
  const [waiting, parked] = [sum(partition => partition.waiting), sum(partition => partition.parked)]
  const appended = sum(({ highWatermark }) => Number(highWatermark))
  const open = Math.max(0, unsettled - handedOut - waiting - parked)
  // Take the number of records ready for hand-out from one response only. The consumer group's list entry and its
  // details were fetched at different times.
  const ready = row === undefined || waiting === 0 ? open : Number(row.open) + row.waiting - row.delayed
  return {
    isPaused: group!.settings!.paused === true,
    open,
    oldestTime: least(partitions.map(({ oldestOpenTime }) => optional(oldestOpenTime))),
    handedOut,
    heldSince: least(members.map(({ heldSince }) => optional(heldSince))),
    waiting,
    delayed: Math.max(0, open + waiting - Math.max(0, ready)),
    rate: row?.rate ?? 0,
    parked,
    removed: sum(({ removed }) => Number(removed)),
    members: new Set(members.flatMap(({ connected, member }) => (connected ? [member] : []))).size,
    heldBack: sum(({ full }) => Number(full)),
    stopped: sum(({ stoppedAt }) => Number(stoppedAt !== '0')),
    missing: sum(({ leaderNode }) => Number(leaderNode === 0)),
    appended,
    done: appended - unsettled,
    rateMax: group!.settings!.ratePerSecond ?? 0,
    hasKeyLimits: hasKeyLimits(group),
    ...(kafkaMembers.length > 0 && { kafka: { members: kafkaMembers.length, partitions: partitions.length } }),
  }
}

function hasKeyLimits(group: Described['group']): boolean {
  const { keyConcurrency = 0, keyRatePerSecond = 0 } = group!.settings!
  return keyConcurrency + keyRatePerSecond > 0
}

function optional(value: string | undefined): number | undefined {
  return value === undefined ? undefined : Number(value)
}

function least(values: readonly (number | undefined)[]): number | undefined {
  const known = values.filter(value => value !== undefined)
  return known.length === 0 ? undefined : Math.min(...known)
}

export interface GroupState {
  readonly tone: 'ok' | 'warn' | 'bad'
  readonly title: string
  readonly text: string
}

/** A worker that holds a record for this long may be stuck. */
export const LONG_MS = 45_000
/** A consumer group keeps up if its oldest open record is younger than this. */
const BEHIND_MS = 10_000

/** @param rates records appended and done per second, once they are known */
export function stateOf(
  numbers: GroupNumbers,
  rates: { readonly appended?: number | undefined; readonly done?: number | undefined },
  nowMs: number,
): GroupState {
  const { open, handedOut, waiting, delayed, heldSince, members, oldestTime } = numbers
  const ready = Math.max(0, open + waiting - delayed)
  const heldMs = heldSince === undefined ? 0 : nowMs - heldSince
  if (numbers.missing > 0) {
    const text = `${counted(numbers.missing, 'partition')} of the topic cannot be asked; their numbers are missing here.`
    return { tone: 'bad', title: 'No leader answers:', text }
  }
  if (numbers.stopped > 0) {
    const text = `in ${counted(numbers.stopped, 'partition')} the log contradicts the state of the group. Move it to go on.`
    return { tone: 'bad', title: 'Stopped:', text }
  }
  if (numbers.isPaused && numbers.kafka !== undefined)
    return { tone: 'warn', title: 'Paused, but not for Kafka consumers:', text: 'they read on until you stop them.' }
  if (numbers.isPaused) return { tone: 'warn', title: 'Paused:', text: `${recordsWait(open)} until you resume it.` }
  if (open + handedOut + waiting === 0) return { tone: 'ok', title: 'Up to date.', text: '' }
  if (members === 0 && ready > 0)
    return { tone: 'bad', title: 'No workers:', text: `${recordsWait(ready)}, and nobody handles them.` }
  if (numbers.heldBack > 0) {
    const text = 'so many records have failed, or are being handled, that no new ones are handed out.'
    return { tone: 'bad', title: 'Held back:', text }
  }
  if (heldMs > LONG_MS)
    return { tone: 'warn', title: 'A worker may be stuck:', text: `it has had a record for ${duration(heldMs)}.` }
  // The oldest record's age does not show that a consumer group lags if records are delayed on purpose. In that case,
  // also require that the ready records take long to drain.
  const readyMax = delayed > 0 ? ((rates.done ?? numbers.rate) * BEHIND_MS) / 1_000 : 0
  if (ready <= readyMax || oldestTime === undefined || nowMs - oldestTime < BEHIND_MS)
    return { tone: 'ok', title: 'Keeps up.', text: delayText(numbers) }
  return behind(ready, rates, numbers)
}

function recordsWait(records: number): string {
  return `${counted(records, 'record')} ${records === 1 ? 'waits' : 'wait'}`
}

function delayText({ waiting, delayed, hasKeyLimits }: GroupNumbers): string {
  if (hasKeyLimits && delayed > waiting)
    return `${recordsWait(delayed)} for ${waiting > 0 ? 'another attempt or ' : ''}the limit of a key.`
  if (waiting === 0) return ''
  const others = delayed > waiting ? `, and ${count(delayed - waiting)} more with the same keys` : ''
  return `${recordsWait(waiting)} for another attempt${others}.`
}

/** Explains why a consumer group needs attention. The text is never empty. */
export function attentionReason(
  numbers: GroupNumbers,
  nowMs: number,
): { readonly text: string; readonly isWarning: boolean } {
  const { parked, oldestTime = nowMs } = numbers
  const { tone, title, text } = stateOf(numbers, {}, nowMs)
  const reasons = [...(parked > 0 ? [`${count(parked)} parked.`] : []), ...(tone === 'ok' ? [] : [`${title} ${text}`])]
  const otherwise = `its oldest record that is not done is ${duration(nowMs - oldestTime)} old.`
  return { text: reasons.join(' ') || otherwise, isWarning: tone !== 'bad' && parked === 0 }
}

function behind(open: number, { appended, done }: Parameters<typeof stateOf>[1], numbers: GroupNumbers): GroupState {
  if (appended === undefined || done === undefined)
    return { tone: 'warn', title: 'Behind:', text: `${recordsWait(open)} for a worker.` }
  const gain = done - appended
  if (gain > 0.02 * appended && gain > 0.05) {
    const text = `done in about ${duration((open / gain) * 1_000)} at this pace.`
    return { tone: 'warn', title: 'Behind, and catching up:', text }
  }
  const more = Math.round(-gain * 60)
  const text = more > 0 ? `${count(more)} more wait each minute.` : `${recordsWait(open)}, and they do not get fewer.`
  return { tone: 'bad', title: 'Falling behind:', text: `${text} ${advice(numbers, done)}` }
}

function advice({ kafka, rateMax, hasKeyLimits, delayed, waiting, handedOut }: GroupNumbers, done: number): string {
  if (kafka !== undefined && kafka.members >= kafka.partitions)
    return 'Each partition has its Kafka consumer, so more of them would not help.'
  // The rate limit is split among partitions, so a consumer group seldom reaches all of it.
  if (kafka === undefined && rateMax > 0 && done > rateMax / 2) return `Its settings allow ${rate(rateMax)}.`
  if (kafka === undefined && hasKeyLimits && delayed > waiting) return 'Some keys are at their limit.'
  const isIdle = kafka === undefined && rateMax === 0 && handedOut === 0 && done === 0
  return isIdle ? 'Its workers take none: their handlers may hang.' : 'More workers would help.'
}
