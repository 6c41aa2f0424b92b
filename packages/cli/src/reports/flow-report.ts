/** Formats a flow's progress and outstanding jobs as text. */
import type { ConsumerGroup, Flow, FlowProgress } from '@millrace/client'
import { printable } from '../terminal/printable.ts'
import { formatCount, formatCounted } from '../terminal/quantities.ts'
import { left, right, tableLines } from '../terminal/table.ts'

/** Consumer groups by topic. A topic is absent if its consumer groups could not be listed. */
export type GroupsByTopic = ReadonlyMap<string, readonly ConsumerGroup[]>

export function flowListLines(flows: readonly Flow[]): readonly string[] {
  const rows = flows.map(flow => [
    printable(flow.id),
    flow.state,
    timeText(flow.endTime ?? flow.startTime),
    flow.after.map(progress => `${groupText(progress)}: ${progressText(flow, progress)}`).join('; '),
  ])
  return tableLines(left('id', 'state', 'since', 'jobs'), rows)
}

const COUNTS = ['appended', 'done', 'dropped', 'cancelled', 'removed', 'parked'] as const

export function flowLines(flow: Flow, known: GroupsByTopic): readonly string[] {
  const { topic, id, state, after, startTime, endTime } = flow
  const time = endTime ?? startTime
  const head = `flow ${printable(id)} of ${topic}: ${state}${time === undefined ? '' : ` since ${timeText(time)}`}`
  const groups = after.map(progress => [
    groupText(progress),
    progressText(flow, { ...progress, parked: 0 }),
    ...COUNTS.map(name => formatCount(progress[name])),
  ])
  const open = after.flatMap(({ group, open }) =>
    open.map(({ topic, partition, appended, ended, parked }) => [
      groupText({ topic, group }),
      ...[partition, appended - ended, parked].map(formatCount),
    ]),
  )
  const parts = [
    [head],
    groups.length === 0 ? [] : tableLines([...left('group', 'ended'), ...right(...COUNTS)], groups),
    open.length === 0 ? [] : tableLines([...left('group'), ...right('partition', 'not ended', 'parked')], open),
    flow.state === 'waiting' ? after.flatMap(ruleLines) : [],
    missingLines(flow, known),
    callerLines(flow),
    innerFlowLines(flow),
    openJobLines(flow),
  ]
  return parts.filter(lines => lines.length > 0).flatMap((lines, at) => (at === 0 ? lines : ['', ...lines]))
}

function ruleLines(progress: FlowProgress): readonly string[] {
  const rules = [
    ...(progress.kind === 'jobs' ? ['jobs that are added must end too'] : []),
    ...(progress.onParked === 'count' ? ['parked jobs end as failed'] : []),
  ]
  return rules.length === 0 ? [] : [`${groupText(progress)}: ${rules.join('; ')}`]
}

function missingLines({ topic, id, state, after }: Flow, known: GroupsByTopic): readonly string[] {
  if (state === 'unscheduled')
    return [
      `Missing: the last record. millrace append ${topic} --id ${shellWord(id)} --after GROUP:jobs=N schedules it`,
    ]
  return state === 'waiting' ? after.flatMap(progress => missingJobs(progress, known)) : []
}

function callerLines({ topic, id, after }: Flow): readonly string[] {
  const awaited = after.flatMap(({ missingFromCaller, ...progress }) =>
    missingFromCaller === undefined ? [] : `${formatCounted(missingFromCaller, 'job')} of ${groupText(progress)}`,
  )
  if (awaited.length === 0) return []
  return [
    `The flow waits for its caller to add ${awaited.join(', and ')}.`,
    'Jobs that its own jobs or its inner flows add through ack do not count for that.',
    `If none will follow, this releases the last record now: millrace flows finish ${topic} ${shellWord(id)}`,
  ]
}

/** Says how many jobs continue although their flow has ended, and how to end them. */
export function openJobLines({ topic, id, openJobs }: Flow): readonly string[] {
  if (openJobs === undefined) return []
  const command = `millrace flows cancel ${topic} ${shellWord(id)} --jobs`
  return [`Still open: ${formatCounted(openJobs, 'job')}. To cancel: ${command}`]
}

function innerFlowLines({ innerFlows = [] }: Flow): readonly string[] {
  if (innerFlows.length === 0) return []
  return [
    'Waiting inner flows, at most ten for each partition. millrace flows describe TOPIC ID says why one waits:',
    ...innerFlows.map(({ topic, id }) => `  ${topic} ${shellWord(id)}`),
  ]
}

function missingJobs(progress: FlowProgress, known: GroupsByTopic): readonly string[] {
  const { group, needed, appended, ended, open } = progress
  if (ended >= needed) return []
  const parked = progress.parked - progress.failed
  const parkedIn = new Set(open.filter(jobs => jobs.parked > 0).map(({ topic }) => topic))
  const commands = [...parkedIn].map(topic => `millrace groups retry ${topic} ${shellWord(group)}`).join(', ')
  const reasons: readonly (readonly [jobs: number, text: string])[] = [
    [appended - ended - parked, 'waiting or being handled'],
    [parked, `parked until retried or dropped${commands === '' ? '' : `: ${commands}`}`],
    [needed - appended, 'not appended yet'],
  ]
  return [
    `Missing: ${formatCounted(needed - ended, 'job')} of ${groupText(progress)}`,
    ...reasons.filter(([jobs]) => jobs > 0).map(([jobs, text]) => `  ${formatCount(jobs)} ${text}`),
    ...[...new Set(open.map(({ topic }) => topic))].flatMap(topic => idleGroupLines(topic, group, known.get(topic))),
  ]
}

/**
 * Explains that a flow's consumer group is paused or missing. A misspelt name causes no error, since the group may be
 * created later.
 */
function idleGroupLines(topic: string, name: string, groups: readonly ConsumerGroup[] | undefined): readonly string[] {
  if (groups === undefined) return []
  const group = groups.find(each => each.group === name)
  if (group !== undefined)
    return group.paused ? [`  the group is paused: millrace groups resume ${topic} ${shellWord(name)}`] : []
  const others = groups.length === 0 ? '' : `; it has ${groups.map(each => each.group).join(', ')}`
  return [`  ${topic} has no group ${name}${others}`]
}

/**
 * Formats a flow's progress, such as `31,204 of 50,000, 3 parked`. Until its last record is scheduled, the total is the
 * number of appended jobs.
 */
function progressText({ startTime }: Flow, { ended, needed, appended, parked, failed }: FlowProgress): string {
  const goal = startTime === undefined ? appended : needed
  const word = failed > 0 ? 'failed' : 'parked'
  return `${formatCount(ended)} of ${formatCount(goal)}${parked > 0 ? `, ${formatCount(parked)} ${word}` : ''}`
}

/** Formats a consumer group in the syntax of `--after`. */
function groupText({ topic, group }: Pick<FlowProgress, 'topic' | 'group'>): string {
  return topic === undefined ? group : `${topic}/${group}`
}

function timeText(timeMs: number | undefined): string {
  return timeMs === undefined ? '' : new Date(timeMs).toISOString()
}

/** Quotes an argument of a suggested shell command. */
function shellWord(text: string): string {
  return /^[\w./:-]+$/.test(text) ? text : `'${printable(text).replaceAll("'", `'\\''`)}'`
}
