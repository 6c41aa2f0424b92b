/** Formats consumer groups as text. */
import type {
  ConsumerGroup,
  FoundRecord,
  GroupDescription,
  GroupMember,
  GroupPartition,
  GroupSettings,
  OpenRecord,
  OpenRecordsPage,
} from '@millrace/client'
import { GROUP_FIELDS, numbersOf } from '@millrace/record'
import { printable } from '../terminal/printable.ts'
import { formatAge, formatCount, formatCounted, formatDuration, formatQuantity } from '../terminal/quantities.ts'
import { left, right, tableLines } from '../terminal/table.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { keyText } from './blocked-keys-report.ts'

/** Settings with their own column. Both backoff bounds share one, and the rarely used limits have none. */
const NUMBERS = Object.entries(numbersOf(GROUP_FIELDS)).filter(
  ([name]) => !['backoffMaxMs', 'ratePerSecond', 'keyConcurrency', 'keyRatePerSecond'].includes(name),
)

export function printGroups(terminal: Terminal, groups: readonly ConsumerGroup[]): void {
  const titles = NUMBERS.map(([name]) => name.replace(/(Min)?(Max|Ms)$/, ''))
  const columns = [...left('topic', 'group', 'order'), ...right(...titles), ...left('')]
  const rows = groups.map(group => [
    group.topic,
    group.group,
    group.order,
    ...NUMBERS.map(([name, { kind }]) => {
      const value = formatQuantity(kind, group[name as Exclude<keyof GroupSettings, 'deadLetters' | 'passParked'>])
      return name === 'backoffMinMs' ? `${value}–${formatDuration(group.backoffMaxMs)}` : value
    }),
    [
      ...(group.paused ? [terminal.paint('yellow', 'paused')] : []),
      ...(group.ratePerSecond > 0 ? [`at most ${group.ratePerSecond}/s`] : []),
      ...(group.keyConcurrency > 0 ? [`${group.keyConcurrency} at a time per key`] : []),
      ...(group.keyRatePerSecond > 0 ? [`${group.keyRatePerSecond}/s per key`] : []),
      ...(group.passParked ? ['keys pass parked records'] : []),
      ...(group.deadLetters
        ? [`dead letters to ${group.deadLetters.topic}${group.deadLetters.drop ? ', then dropped' : ''}`]
        : []),
    ].join(', '),
  ])
  for (const line of tableLines(columns, rows)) terminal.print(line)
}

/** @param nowMs reference time for the ages of records */
export function printGroup(terminal: Terminal, group: GroupDescription, nowMs: number = Date.now()): void {
  printGroups(terminal, [group])
  terminal.print('')
  const columns = right(
    'partition',
    'leader',
    'lag',
    'oldest',
    'with workers',
    'waiting',
    'parked',
    'removed',
    'workers',
  )
  const rows = group.partitions.map(partition => {
    const { oldestTime, members, leaderNode } = partition
    if (leaderNode === 0) return [String(partition.partition), terminal.paint('red', 'none')]
    return [
      String(partition.partition),
      String(leaderNode),
      formatCount(partition.unsettled),
      oldestTime === undefined ? '' : formatAge(nowMs - oldestTime),
      formatCount(partition.handedOut),
      formatCount(partition.waiting),
      partition.parked === 0 ? '0' : terminal.paint('yellow', formatCount(partition.parked)),
      formatCount(partition.removed),
      String(members.filter(({ connected }) => connected).length),
    ]
  })
  for (const line of tableLines(columns, rows)) terminal.print(line)
  for (const partition of group.partitions) printProblems(terminal, partition)
  if (group.partitions.some(({ pausedKeys }) => pausedKeys > 0))
    terminal.print(`\nSome keys are paused: millrace groups keys ${group.topic} ${group.group} --paused`)
  printParkedKeys(terminal, group)
  printMembers(terminal, group, nowMs)
  for (const state of ['parked', 'waiting', 'handedOut'] as const) printState(terminal, group, state, nowMs)
}

function printParkedKeys(terminal: Terminal, { topic, group, order, partitions }: GroupDescription): void {
  const count = partitions.reduce((sum, { parkedKeys }) => sum + parkedKeys, 0)
  if (count === 0) return
  const what = formatCounted(count, order === 'partition' ? 'partition' : 'key')
  const title = terminal.paint('yellow', `Parked records block ${what}`)
  terminal.print(`\n${title} until you retry or drop them: millrace groups keys ${topic} ${group}`)
}

function printProblems(
  terminal: Terminal,
  { partition, stoppedAt, full, blockingKey, haltReason, lettersWaiting, lettersReason }: GroupPartition,
): void {
  if (haltReason !== undefined) terminal.print(`\n${terminal.paint('red', haltReason)}`)
  if (stoppedAt > 0)
    terminal.print(
      `\n${terminal.paint('red', `partition ${partition} is stopped`)}: entry ${stoppedAt} contradicts its state; millrace groups seek starts it again`,
    )
  if (full)
    terminal.print(
      `\n${terminal.paint('red', `partition ${partition} hands out no new records`)}: ${whyFull(blockingKey)}`,
    )
  if (lettersReason !== undefined) {
    const title = `partition ${partition} has ${formatCounted(lettersWaiting, 'waiting dead letter')}`
    terminal.print(`\n${terminal.paint('red', title)}: ${printable(lettersReason)}`)
  }
}

function whyFull(blocking: GroupPartition['blockingKey']): string {
  if (blocking === undefined)
    return 'too many have failed or are being handled; it resumes when some of them are done, parked records are dropped, or paused keys are resumed'
  const key = blocking.keyBytes === undefined ? 'a blocked key' : `key ${keyText(blocking.keyBytes)}`
  return `${formatCount(blocking.records)} records wait for ${key}, and the memory for such records is used up; unblock or erase the key, or raise limits.stateBytesMax`
}

/** Prints a consumer group's members, merged across partitions. */
function printMembers(terminal: Terminal, { partitions, kafkaMembers }: GroupDescription, nowMs: number): void {
  const byId = new Map(kafkaMembers.map(member => [member.member, member]))
  const ofKafka = new Set(byId.keys())
  for (const member of partitions.flatMap(({ members }) => members)) {
    const known = byId.get(member.member)
    const [named, other] = known === undefined || known.name === '' ? [member, known] : [known, member]
    const since = [member.heldSince, known?.heldSince].filter(time => time !== undefined)
    byId.set(member.member, {
      ...named,
      connected: member.connected || known?.connected === true,
      handedOut: named.handedOut + (other?.handedOut ?? 0),
      heldSince: since.length === 0 ? undefined : Math.min(...since),
      // Each partition reports the member's total of overdue handlers, so do not add the counts.
      overdueHandlers: Math.max(member.overdueHandlers, known?.overdueHandlers ?? 0),
    })
  }
  if (byId.size === 0) return
  const columns = [...left('worker', 'from'), ...right('has', 'for'), ...left('')]
  const rows = [...byId.values()].map(member => [
    nameOf(member),
    printable([member.identity, member.address].filter(text => text !== '').join(' at ')),
    ofKafka.has(member.member) ? '' : formatCount(member.handedOut),
    member.heldSince === undefined ? '' : formatAge(nowMs - member.heldSince),
    [
      ...(ofKafka.has(member.member) ? [kafkaText(member, partitions)] : []),
      ...(member.connected ? [] : ['not connected']),
      ...(member.overdueHandlers === 0 ? [] : [terminal.paint('yellow', overdueText(member.overdueHandlers))]),
    ].join(', '),
  ])
  terminal.print('')
  for (const line of tableLines(columns, rows)) terminal.print(line)
}

function kafkaText({ member }: GroupMember, partitions: readonly GroupPartition[]): string {
  const own = partitions.filter(({ members }) => members.some(each => each.member === member))
  if (own.length === 0) return 'Kafka, no partition'
  return `Kafka, ${own.length === 1 ? 'partition' : 'partitions'} ${own.map(({ partition }) => partition).join(' ')}`
}

function overdueText(handlers: number): string {
  return `${formatCounted(handlers, 'handler')} past the time limit`
}

function nameOf({ name, address, member }: GroupMember): string {
  return printable(name || address) || `worker ${member}`
}

const TITLES: Readonly<Record<OpenRecord['state'], string>> = {
  parked: 'Parked, until you retry or drop them',
  waiting: 'Failed, awaiting redelivery',
  handedOut: 'Held longest by workers',
}

function printState(terminal: Terminal, group: GroupDescription, state: OpenRecord['state'], nowMs: number): void {
  const shown = group.partitions.flatMap(partition => partition[`${state}Records`])
  if (shown.length === 0) return
  terminal.print(`\n${terminal.paint('bold', TITLES[state])}:`)
  for (const record of shown) terminal.print(recordLine(record, nowMs))
  const more = group.partitions.reduce((sum, partition) => sum + partition[state], 0) - shown.length
  if (more <= 0) return
  terminal.print(`${formatCount(more)} more: millrace groups records ${group.topic} ${group.group} --state ${state}`)
}

function recordLine(record: OpenRecord, nowMs: number): string {
  const { partition, offset, keyBytes, state, since, member, report, attempts, deaths, dueTime, error } = record
  const place = `partition ${partition} offset ${offset}${keyBytes === undefined ? '' : ` key ${keyText(keyBytes)}`}`
  const ago = since === undefined ? '' : formatAge(nowMs - since)
  if (state === 'handedOut')
    return `${place}: ${member === undefined ? 'a worker' : nameOf(member)} has held it for ${ago}${reportText(report, nowMs)}`
  const tries = formatCounted(attempts, 'attempt')
  const count = deaths === 0 ? tries : `${tries}, ${formatCounted(deaths, 'lost worker')}`
  const next = dueTime === undefined ? 'parked' : `again at ${new Date(dueTime).toISOString()}`
  return `${place}: ${count}, ${next}${error && `: ${printable(error)}`}${ago && ` (${ago} ago)`}`
}

/** Formats a job's progress report: `: 40%, row 400 (2s ago)`. */
function reportText(report: OpenRecord['report'], nowMs: number): string {
  if (report === undefined) return ''
  const { percent, note, time } = report
  const parts = [percent === undefined ? '' : `${Math.floor(percent)}%`, printable(note)].filter(part => part !== '')
  return parts.length === 0 ? '' : `: ${parts.join(', ')} (${formatAge(nowMs - time)} ago)`
}

export function printOpenRecords(
  terminal: Terminal,
  { records, reasons }: Pick<OpenRecordsPage, 'records' | 'reasons'>,
  nowMs: number = Date.now(),
): void {
  if (reasons.length > 0) {
    const columns = [...right('records', 'last'), ...left('reason')]
    const rows = reasons.map(({ reason, records: count, lastTime }) => {
      return [formatCount(count), lastTime === undefined ? '' : formatAge(nowMs - lastTime), printable(reason)]
    })
    for (const line of tableLines(columns, rows)) terminal.print(line)
    terminal.print('')
  }
  for (const record of records) terminal.print(recordLine(record, nowMs))
  if (records.length === 0) terminal.note('there are no such records')
}

const PLACES = {
  done: 'done',
  removed: 'removed by retention, or from before the group began',
} as const

export function printFoundRecord(terminal: Terminal, found: FoundRecord, nowMs: number = Date.now()): void {
  if (found.state === 'ahead') {
    const others =
      found.before === 0 ? 'it is the next one' : `${formatCount(found.before)} records of its partition come first`
    terminal.print(`not handed out yet: ${others}`)
  } else if (found.state === 'handedOut' && found.member === undefined)
    terminal.print(
      'acknowledged, but its results have not arrived: see the forwarding queues in millrace topics describe',
    )
  else if ('offset' in found) terminal.print(recordLine(found, nowMs))
  else terminal.print(found.outcome ?? PLACES[found.state])
  if ('paused' in found) terminal.print('its key is paused')
  const where = 'parkedPartition' in found ? ` of partition ${found.parkedPartition}` : ''
  if ('behindParked' in found)
    terminal.print(`it waits behind the parked record at offset ${found.behindParked}${where}: retry or drop that one`)
}
