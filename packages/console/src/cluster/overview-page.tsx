/** The Overview page: cluster health and current problems. */
import type { VNode } from 'preact'
import { call } from '../base/call.ts'
import { link } from '../base/link.ts'
import { count, counted, rate, size } from '../base/quantities.ts'
import { nowMs } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import { useRates } from '../base/use-rates.ts'
import { CopyButton } from '../parts/button.tsx'
import { type Point, Spark } from '../parts/chart.tsx'
import { useHistory } from '../parts/history.ts'
import { fittingSpan } from '../parts/scale.ts'
import { missingIn, useCaller, useSeesAllTopics } from '../parts/session.tsx'
import { Freshness, Sheet, Title } from '../parts/sheet.tsx'
import type { TopicRow } from '../topics/retention.tsx'
import { BUSIEST_FETCHED, Busiest } from './busiest.tsx'
import { type JudgedGroup, judgeGroups } from './overview-groups.ts'
import { ProblemText } from './problem-text.tsx'
import { errorsFirst, lostIn, type Nodes, type Problem, problemsOf } from './problems.ts'

/** Maximum number of consumer groups, and of topics, in the overview's problem list. */
const PROBLEMS_MAX = 10

export function OverviewPage(): VNode {
  const mayMonitor = missingIn(useCaller(), '', 'monitor') === undefined
  const seesAll = useSeesAllTopics()
  // Poll node status separately: a node without a majority may refuse the lists, but still report its problems.
  const ofNodes = usePoll(
    async signal => (mayMonitor ? await call('ConsoleService', 'describeNodes', {}, signal) : null),
    String(mayMonitor),
  )
  const ofLists = usePoll(async signal => {
    const page = (order: string) => ({ order, size: PROBLEMS_MAX })
    const [troubled, busiest] = await Promise.all([
      call('ConsoleService', 'listGroupRows', { page: page('-parked'), needsAttention: true }, signal),
      call('ConsoleService', 'listGroupRows', { page: { order: '-rate,-open', size: BUSIEST_FETCHED } }, signal),
    ])
    const groups = judgeGroups({ troubled, busiest }, nowMs())
    return { ...groups, topics: await call('ConsoleService', 'listTopicRows', { page: page('-missing') }, signal) }
  }, 'lists')
  const nodes = ofNodes.data ?? undefined
  const { troubled, busiest, topics } = ofLists.data ?? {}
  const shown = troubled?.groups ?? []
  const ofCluster = mayMonitor ? nodes && problemsOf(nodes) : topics?.topics.flatMap(problemsOfTopic)
  const problems = errorsFirst([...(ofCluster ?? []), ...shown.map(problemOfGroup)])
  const moreGroups = (troubled?.total ?? 0) - shown.length
  const isKnown = [ofNodes, ofLists].every(({ data, error }) => data !== undefined && error === undefined)
  const state =
    problems.length > 0 ? (
      <b>{counted(problems.length + moreGroups, 'thing')} to look at.</b>
    ) : (
      isKnown && <b class="ok">{seesAll ? 'Everything works.' : 'What you may see works.'}</b>
    )
  return (
    <>
      <Title state={state}>Overview</Title>
      <Freshness {...(ofNodes.error === undefined ? ofLists : ofNodes)} />
      {problems.length > 0 && (
        <ProblemList problems={problems} allGroups={moreGroups > 0 ? troubled?.total : undefined} />
      )}
      {topics?.total === 0 &&
        (seesAll ? <FirstSteps /> : <p class="soft">You may see no topics, so troubles of groups are not shown.</p>)}
      {nodes !== undefined && <NodeSheet nodes={nodes} atMs={ofNodes.atMs} />}
      {busiest !== undefined && topics?.total !== 0 && <Busiest groups={busiest} atMs={ofLists.atMs} />}
    </>
  )
}

/** Derives problems from a topic's entry in the topic list, for callers without the `monitor` permission. */
function problemsOfTopic({ name, partitionsMissing }: TopicRow): Problem[] {
  return partitionsMissing === 0 ? [] : [lostIn(name, counted(partitionsMissing, 'partition'))]
}

function problemOfGroup(row: JudgedGroup): Problem {
  const { topic, group } = row.group!
  const subject = { name: `${topic} → ${group}`, href: link(['groups', topic, group]) }
  const { tone, title, text } = row.state
  return { subject, text: `${title} ${text}`, isWarning: tone !== 'bad' }
}

interface ProblemListProps {
  readonly problems: readonly Problem[]
  /** Total number of consumer groups that need attention. Undefined if all are listed. */
  readonly allGroups: number | undefined
}

function ProblemList({ problems, allGroups }: ProblemListProps): VNode {
  return (
    <section class="sheet" aria-label="What needs somebody">
      <ul class="troubles">
        {problems.map(problem => (
          <li key={problem.subject?.href ?? problem.text}>
            <span class={problem.isWarning ? 'dot w' : 'dot b'} aria-hidden="true">
              !
            </span>
            <ProblemText problem={problem} />
          </li>
        ))}
      </ul>
      {allGroups !== undefined && (
        <p class="head">
          <a href={link(['groups'], { attention: 'yes' })}>All {count(allGroups)} groups that need attention</a>
        </p>
      )}
    </section>
  )
}

function NodeSheet({ nodes: { nodes, partitions }, atMs }: { readonly nodes: Nodes; readonly atMs: number }): VNode {
  const total = (part: 'appended' | 'read'): number => nodes.reduce((sum, row) => sum + Number(row[part]), 0)
  const isWhole = nodes.every(({ answers }) => answers)
  const rates = useRates(isWhole ? { appended: total('appended'), read: total('read') } : undefined, atMs)
  const names = nodes.flatMap(({ node }) => ['appended', 'read', 'p99'].map(part => `node/${node}/${part}`))
  const history = useHistory(names, 1)
  const span = fittingSpan(history?.values() ?? [], nowMs(), 1)
  const all = (part: string, join: (values: readonly number[]) => number): readonly Point[] =>
    combined(
      nodes.flatMap(({ node }) => history?.get(`node/${node}/${part}`) ?? []),
      join,
    )
  const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0)
  const series = [
    { title: 'Appended', points: all('appended', sum), now: rates.appended },
    { title: 'Read, workers not counted', points: all('read', sum), now: rates.read },
    { title: 'Slowest appends', points: all('p99', values => Math.max(...values)), write: milliseconds },
  ]
  return (
    <Sheet
      title={`The last ${span.name}`}
      note={`${counted(nodes.length, 'node')}, ${counted(partitions, 'partition')}`}
    >
      <div class="figures">
        {series.map(({ title, points, now, write = rate }) => (
          <div key={title}>
            <small class="soft">{title}</small>
            <strong>{write(now ?? points.at(-1)?.value)}</strong>
            {points.length > 1 && <Spark points={points} span={span} label={title} />}
          </div>
        ))}
      </div>
      <ul class="nodes">
        {nodes.map(({ node, answers, diskFreeBytes, diskSizeBytes, leads, drained }) => (
          <li key={node}>
            <a href={link(['nodes'])}>node {node}</a>{' '}
            {answers ? (
              <span class="soft">
                leads {count(leads)}
                {diskSizeBytes !== '0' && ` · ${size(diskFreeBytes)} free`}
              </span>
            ) : (
              <span class="bad">no answer</span>
            )}
            {drained && <span class="warn"> drained</span>}
          </li>
        ))}
      </ul>
    </Sheet>
  )
}

function milliseconds(seconds: number | undefined): string {
  return seconds === undefined ? '–' : `${count(seconds * 1_000)} ms`
}

function combined(points: readonly Point[], join: (values: readonly number[]) => number): readonly Point[] {
  const known = Map.groupBy(
    points.filter(({ value }) => !Number.isNaN(value)),
    ({ timeMs }) => timeMs,
  )
  return Array.from(known, ([timeMs, same]) => ({ timeMs, value: join(same.map(({ value }) => value)) })).sort(
    (a, b) => a.timeMs - b.timeMs,
  )
}

function FirstSteps(): VNode {
  const url = location.origin
  const isDefault = /^http:\/\/(localhost|127\.0\.0\.1):7070$/.test(url)
  const isOpen = useCaller().identity === ''
  const options = `${isDefault ? '' : ` --url ${url}`}${isOpen ? '' : ' --token TOKEN'}`
  const header = isOpen ? '' : "-H 'Authorization: Bearer TOKEN' "
  const commands = [
    `echo hello | npx millrace append demo${options}`,
    `npx millrace tail demo --from earliest${options}`,
    `curl ${header}--data-binary 'hello' ${url}/v1/topics/demo/records`,
  ]
  return (
    <Sheet title="First steps">
      <p class="empty">
        There are no topics yet. <a href={link(['topics'], { create: 'yes' })}>Create one</a>, and try:
      </p>
      {commands.map(command => (
        <div key={command} class="command">
          <code>{command}</code>
          <CopyButton text={command} />
        </div>
      ))}
    </Sheet>
  )
}
