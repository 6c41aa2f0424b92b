/** Puts a consumer group's health and bottleneck into words. */
import { type GroupCounts, type GroupHealth, groupHealth, readyRecords } from '@millrace/proto/group-health'
import { count, counted, duration, rate } from '../base/quantities.ts'
import type { Answer } from '../base/wire.ts'

type Described = Answer<'GroupService', 'describeGroup'>
export type GroupRow = Answer<'ConsoleService', 'listGroupRows'>['groups'][number]

export interface GroupNumbers extends GroupCounts {
  readonly removed: number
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

/** The number of records that are not done, as `millrace groups describe` counts it. */
export function lagOf({ open, handedOut, waiting, parked }: GroupNumbers): number {
  return open + handedOut + waiting + parked
}

/** Whether records may be delayed on purpose. Only the consumer group's list row counts those. */
export function mayDelay({ group, partitions }: Described): boolean {
  return (
    hasKeyLimits(group) ||
    partitions.some(({ waiting, pausedKeys, parkedKeys }) => waiting + pausedKeys + parkedKeys > 0)
  )
}

/** @param row the consumer group's list row; needed if {@link mayDelay} */
export function numbersOf(described: Described, row?: GroupRow): GroupNumbers {
  const { group, partitions, kafkaMembers } = described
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
  const ready = row === undefined || !mayDelay(described) ? open : Number(row.open) + row.waiting - row.delayed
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

interface Wording {
  readonly title: string
  readonly text: string
}

export interface GroupState extends Wording {
  readonly tone: GroupHealth['tone']
}

/** Records appended and done per second, once the page has measured them. */
interface Rates {
  readonly appended?: number | undefined
  readonly done?: number | undefined
}

export function stateOf(numbers: GroupNumbers, rates: Rates, nowMs: number): GroupState {
  const { condition, tone } = groupHealth(numbers, nowMs)
  const { title, text } = wordingOf(condition, numbers, rates, nowMs)
  const parked = numbers.parked > 0 && condition !== 'parked' ? ` ${parkedText(numbers)}` : ''
  return { tone, title, text: text + parked }
}

function wordingOf(condition: GroupHealth['condition'], numbers: GroupNumbers, rates: Rates, nowMs: number): Wording {
  const { open, missing, stopped, heldSince = nowMs } = numbers
  const ready = readyRecords(numbers)
  switch (condition) {
    case 'noLeader': {
      const text = `${counted(missing, 'partition')} of the topic cannot be asked; their numbers are missing here.`
      return { title: 'No leader answers:', text }
    }
    case 'stopped': {
      const text = `in ${counted(stopped, 'partition')} the log contradicts the state of the group. Move it to go on.`
      return { title: 'Stopped:', text }
    }
    case 'paused':
      return numbers.kafka === undefined
        ? { title: 'Paused:', text: `${recordsWait(open)} until you resume it.` }
        : { title: 'Paused, but not for Kafka consumers:', text: 'they read on until you stop them.' }
    case 'upToDate':
      return { title: 'Up to date.', text: '' }
    case 'noWorkers':
      return { title: 'No workers:', text: `${recordsWait(ready)}, and nobody handles them.` }
    case 'heldBack': {
      const text =
        'so many records have failed, are being handled, or wait for blocked keys, that no new ones are handed out.'
      return { title: 'Held back:', text }
    }
    case 'stuck':
      return { title: 'A worker may be stuck:', text: `it has had a record for ${duration(nowMs - heldSince)}.` }
    case 'keepsUp':
      return { title: 'Keeps up.', text: delayText(numbers) }
    case 'behind':
      return behind(ready, rates, numbers)
    case 'parked':
      return { title: 'Needs a decision:', text: `${parkedText(numbers)} ${delayText(numbers)}`.trim() }
  }
}

function parkedText({ parked }: GroupNumbers): string {
  return `${counted(parked, 'record')} ${parked === 1 ? 'is' : 'are'} parked.`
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

function behind(open: number, { appended, done }: Rates, numbers: GroupNumbers): Wording {
  if (appended === undefined || done === undefined)
    return { title: 'Behind:', text: `${recordsWait(open)} for a worker.` }
  const gain = done - appended
  if (gain > 0.02 * appended && gain > 0.05) {
    const text = `done in about ${duration((open / gain) * 1_000)} at this pace.`
    return { title: 'Behind, and catching up:', text }
  }
  const more = Math.round(-gain * 60)
  const text = more > 0 ? `${count(more)} more wait each minute.` : `${recordsWait(open)}, and they do not get fewer.`
  return { title: 'Falling behind:', text: `${text} ${advice(numbers, done)}` }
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
