/**
 * A process with several writers that share a client. Each one reads a counter, adds one, and appends that under a
 * condition, again and again. Their calls go to the parent process, as lists. Any message of the parent ends the writers.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Appended, json, MillraceError } from '@millrace/client'
import { joinRun, machineMs } from '../../packages/testkit/src/chaos/in-worker.ts'
import { type Call, type Counter, counterKey, type RaiseResult, TOPIC, type WriterSetup } from './counters.ts'

/** Many processes may share two cores with the nodes, and a call may have to wait for an election. */
const CALL_TIMEOUT_MS = 60_000
const ATTEMPT_TIMEOUT_MS = 15_000
const REPORT_MS = 100
const AFTER_ERROR_MS = 100

const { settings: setup, connect } = joinRun<WriterSetup>()
const client = connect({
  appendTimeoutMs: CALL_TIMEOUT_MS,
  connectTimeoutMs: CALL_TIMEOUT_MS,
  attemptTimeoutMs: ATTEMPT_TIMEOUT_MS,
})
const topic = client.topic(TOPIC, { value: json<Counter>() })
const unreported: Call[] = []
let isOver = false

type Last = Awaited<ReturnType<typeof topic.latest>>
type Append = (key: string, value: Counter, last: Last) => Promise<Appended>

/** The ways to state the condition. Each writer keeps to one. */
const APPENDS: readonly Append[] = [
  (key, value, last) => topic.append({ key, value, expect: { after: last } }),
  (key, value, last) => topic.append({ key, value, expect: { keyOffset: last?.offset ?? 'none' } }),
  (key, value, last) => topic.append({ key, value, id: value.attempt, expect: { after: last } }),
  async (key, value, last) => (await topic.appendMany([{ key, value }], { expect: { after: last } }))[0]!,
]

async function write(number: number): Promise<void> {
  const writer = `w${number}`
  const append = APPENDS[number % APPENDS.length]!
  for (let attempt = 0; !isOver; attempt++) {
    const key = counterKey(Math.floor(Math.random() * setup.counters))
    const answer = await read(writer, key)
    if (answer === undefined) continue
    const expected = answer.last?.value ?? null
    const value = { count: (expected?.count ?? 0) + 1, attempt: `${writer}.${attempt}` }
    const calledAt = machineMs()
    const result = await append(key, value, answer.last).then(stored, failed)
    unreported.push({ type: 'raise', key, writer, calledAt, returnedAt: machineMs(), expected, value, result })
    if (result.outcome !== 'stored' && result.code !== 'EXPECTATION_FAILED') await sleep(AFTER_ERROR_MS)
  }
}

/** @returns undefined if the call failed */
async function read(writer: string, key: string): Promise<{ readonly last: Last } | undefined> {
  const call = { key, writer, calledAt: machineMs() }
  try {
    const last = await topic.latest(key)
    unreported.push({ type: 'read', ...call, returnedAt: machineMs(), found: last?.value ?? null })
    return { last }
  } catch (error) {
    if (!(error instanceof MillraceError)) throw error
    unreported.push({ type: 'failedRead', ...call, returnedAt: machineMs(), code: error.code, message: error.message })
    await sleep(AFTER_ERROR_MS)
    return undefined
  }
}

function stored({ partition, offset }: Appended): RaiseResult {
  return { outcome: 'stored', partition, offset }
}

function failed(error: unknown): RaiseResult {
  if (!(error instanceof MillraceError)) throw error
  return { outcome: error.outcome, code: error.code, message: error.message }
}

function report(): Promise<void> {
  return new Promise((resolve, reject) => {
    process.send!(unreported.splice(0), (error: Error | null) => (error === null ? resolve() : reject(error)))
  })
}

process.on('message', () => {
  isOver = true
})
const reports = setInterval(report, REPORT_MS)
await Promise.all(Array.from({ length: setup.writers }, (_, at) => write(setup.first + at)))
clearInterval(reports)
await report()
await client.close()
process.exit(0)
