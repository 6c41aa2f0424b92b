/** Derives the list of cluster problems from node status, errors before warnings. */
import { mixedBuilds } from '@millrace/proto/build-name'
import { link } from '../base/link.ts'
import { counted, duration, named } from '../base/quantities.ts'
import type { Answer } from '../base/wire.ts'

export type Nodes = Answer<'ConsoleService', 'describeNodes'>
export type NodeRow = Nodes['nodes'][number]

export interface Problem {
  /** A link to the affected topic or consumer group, shown before the text. */
  readonly subject?: { readonly name: string; readonly href: string }
  readonly text: string
  readonly isWarning: boolean
}

/** Problem codes that need an operator eventually, but do not disrupt service yet. */
const WARNINGS: readonly string[] = ['CERTIFICATE_ENDS', 'DISK_FILLS', 'PROVIDER_AWAY']
/** A problem code that is hidden, because the page already lists unreachable nodes. */
const REDUNDANT_CODE = 'PEER_UNREACHABLE'

/** Maximum number of topics with leaderless partitions that are listed individually. */
const LOST_MAX = 10

export function problemsOf(described: Nodes): readonly Problem[] {
  const { nodes, partitionsUnderReplicated } = described
  const isWhole = nodes.every(({ answers }) => answers)
  const found = [...nodes.flatMap(problemsOfNode), ...withoutLeader(described)]
  if (partitionsUnderReplicated > 0) {
    const why = isWhole ? 'some are behind, or missing' : 'until the node is back'
    found.push({
      text: `${counted(partitionsUnderReplicated, 'partition')} with too few replicas: ${why}`,
      isWarning: true,
    })
  }
  const mixed = mixedBuilds(nodes.filter(({ answers }) => answers))
  if (mixed !== undefined) found.push({ text: mixed, isWarning: true })
  return errorsFirst(found)
}

export function errorsFirst(problems: readonly Problem[]): readonly Problem[] {
  return problems.toSorted((a, b) => Number(a.isWarning) - Number(b.isWarning))
}

function withoutLeader({ lost, catalogueWithoutLeader }: Nodes): Problem[] {
  const found = lost.slice(0, LOST_MAX).map(({ topic, partitions, nodesMissing }) => {
    const why = nodesMissing.length === 0 ? '' : ` No answer from ${named('node', nodesMissing)}.`
    return lostIn(topic, named('partition', partitions), why)
  })
  if (lost.length > LOST_MAX) {
    const subject = { name: counted(lost.length, 'topic'), href: link(['topics'], { order: '-missing' }) }
    found.push({ subject, text: 'so many have partitions without a leader.', isWarning: false })
  }
  const text = 'The catalogue has no leader: topics, groups and tokens cannot be changed until most nodes are back.'
  return catalogueWithoutLeader ? [{ text, isWarning: false }, ...found] : found
}

/** @param partitions text that lists or counts the leaderless partitions */
export function lostIn(topic: string, partitions: string, why = ''): Problem {
  const subject = { name: topic, href: link(['topics', topic, 'partitions']) }
  return { subject, text: `no leader for ${partitions}, so nobody can append there.${why}`, isWarning: false }
}

export function problemsOfNode({ node, clientUrl, answers, acceptsAppends, problems }: NodeRow): Problem[] {
  if (!answers) return [{ text: `node ${node} does not answer at ${clientUrl}`, isWarning: false }]
  const full = { text: `node ${node}: its disk is full`, isWarning: false }
  return [
    ...(acceptsAppends ? [] : [full]),
    ...problems
      .filter(({ code }) => code !== REDUNDANT_CODE)
      .map(({ code, message }) => ({ text: `node ${node}: ${message}`, isWarning: WARNINGS.includes(code) })),
  ]
}

/** Formats the time until a certificate expires. */
export function inDays(ms: number): string {
  return ms <= 0 ? 'over' : duration(ms)
}
