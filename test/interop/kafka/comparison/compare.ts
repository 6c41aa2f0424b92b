/** Sends the same requests to Millrace and to Kafka, one node each. Only the differences of intended-differences.ts may show. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { APIS } from '../../../../packages/kafka/src/index.ts'
import { askAboutCluster } from './cluster-requests.ts'
import { askForCompactedRecords } from './compacted-reads.ts'
import { askAboutCompaction } from './compaction-requests.ts'
import { type Answers, Conversation } from './conversation.ts'
import { askAboutGroups } from './group-requests.ts'
import { INTENDED_DIFFERENCES, type IntendedDifference } from './intended-differences.ts'
import { askAboutPositions } from './position-requests.ts'
import { askAboutRecords } from './record-requests.ts'
import { askAboutSettings } from './setting-requests.ts'
import { askAboutTopics } from './topic-requests.ts'

const LINES_MAX = 10
const MANUAL = join(import.meta.dirname, '../../../../docs/concepts/from-kafka.md')

/** What the requests to both servers have in common. */
export interface Shared {
  /** For the times of records. */
  readonly nowMs: number
  /** Kafka's default topic settings, filled in by the run against Kafka, which comes first. */
  readonly kafkaDefaults: Map<string, string>
}

export async function answersOf(address: string, { nowMs, kafkaDefaults }: Shared): Promise<Answers> {
  using server = new Conversation(address)
  await server.untilListening()
  await server.untilChangesAreKnown()
  await askAboutCluster(server)
  await askAboutTopics(server)
  await askAboutSettings(server, kafkaDefaults)
  await askAboutRecords(server, nowMs)
  await askAboutCompaction(server, nowMs)
  await askAboutGroups(server)
  await askAboutPositions(server)
  await askForCompactedRecords(server, nowMs)
  return server.answers
}

interface Difference {
  /** `topics/orders/partitions/0/errorCode`. */
  readonly path: string
  readonly kafka: unknown
  readonly here: unknown
}

function differencesOf(kafka: unknown, here: unknown, path: readonly string[] = []): Difference[] {
  if (isDeepStrictEqual(kafka, here)) return []
  if (!hasFields(kafka) || !hasFields(here)) return [{ path: path.join('/'), kafka, here }]
  const names = new Set([...Object.keys(kafka), ...Object.keys(here)])
  return [...names].flatMap(name => differencesOf(kafka[name], here[name], [...path, name]))
}

function hasFields(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function covers(intended: IntendedDifference, request: string, { path, here }: Difference): boolean {
  const isExpected = intended.here === undefined || intended.here.some(value => isDeepStrictEqual(value, here))
  return intended.request.test(request) && intended.path.test(path) && isExpected
}

export interface Comparison {
  /** Requests whose answers are equal, or differ as intended. */
  readonly passed: number
  readonly equal: number
  /** One for each other request, and for each fault of the table. */
  readonly problems: readonly string[]
}

export function compare(ofKafka: Answers, ofMillrace: Answers): Comparison {
  const problems: string[] = []
  const met = new Set<IntendedDifference>()
  let equal = 0
  for (const [request, answer] of ofKafka) {
    const differences = differencesOf(answer, ofMillrace.get(request))
    if (differences.length === 0) equal++
    const lines: string[] = []
    for (const difference of differences) {
      const intended = INTENDED_DIFFERENCES.find(entry => covers(entry, request, difference))
      const { path, kafka, here } = difference
      if (intended === undefined) lines.push(`${path}: Kafka ${short(kafka)}, Millrace ${short(here)}`)
      else met.add(intended)
    }
    if (lines.length > 0) problems.push([request, ...lines.slice(0, LINES_MAX)].join('\n    '))
  }
  const passed = ofKafka.size - problems.length
  return { passed, equal, problems: [...problems, ...tableProblems(met), ...kindsLeftOut(ofKafka)] }
}

function tableProblems(met: ReadonlySet<IntendedDifference>): string[] {
  const manual = readFileSync(MANUAL, 'utf8').replaceAll(/\s+/g, ' ')
  return INTENDED_DIFFERENCES.flatMap(entry => [
    ...(met.has(entry) ? [] : [`no answer differs any more in ${entry.path} of ${entry.request}`]),
    ...(entry.manual === undefined || manual.includes(entry.manual)
      ? []
      : [`from-kafka.md does not say "${entry.manual}"`]),
  ])
}

function kindsLeftOut(answers: Answers): string[] {
  const asked = new Set([...answers.keys()].map(request => request.split(':')[0]))
  return Object.values(APIS).flatMap(({ name }) => (asked.has(name) ? [] : `no ${name} is compared`))
}

function short(value: unknown): string {
  return (JSON.stringify(value) ?? 'nothing').slice(0, 200)
}
