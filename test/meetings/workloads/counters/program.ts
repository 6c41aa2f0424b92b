/** Writers race to raise counters: each reads one with `latest`, adds one, and appends that under a condition. */
import { type Appended, json, MillraceError, type Topic } from '@millrace/client'
import { violated } from '../../base/findings.ts'
import type { Feature } from '../../base/program.ts'
import { machineMs } from '../../base/workers.ts'
import { checkCounters } from './check-counters.ts'
import type { Call, Counter, RaiseResult, Read, StoredCounter } from './counters.ts'

const TOPIC = 'counters'
const COUNTERS = 2
const RAISES_PER_ROUND = 4
/** More than the index keeps in memory, so that the counters reach its tables on disk. */
const OTHER_RECORDS = 60_000

type Last = Awaited<ReturnType<Topic<Counter>['latest']>>
type Append = (topic: Topic<Counter>, key: string, value: Counter, last: Last) => Promise<Appended>

/** The ways to state the condition. Each writer keeps to one. */
const APPENDS: readonly Append[] = [
  (topic, key, value, last) => topic.append({ key, value, expect: { after: last } }),
  (topic, key, value, last) => topic.append({ key, value, expect: { keyOffset: last?.offset ?? 'none' } }),
  (topic, key, value, last) => topic.append({ key, value, id: value.attempt, expect: { after: last } }),
  async (topic, key, value, last) => (await topic.appendMany([{ key, value }], { expect: { after: last } }))[0]!,
]

export const counters: Feature = async program => {
  const { stage, client } = program
  await program.createTopic(TOPIC, true)
  const topic = client.topic(TOPIC, { value: json<Counter>() })
  const keys = Array.from({ length: COUNTERS * stage.load }, (_, at) => `counter-${at}`)
  const calls: Call[] = []

  async function read(writer: string, key: string): Promise<Read & { readonly last: Last }> {
    const calledAt = machineMs()
    const last = await topic.latest(key)
    return { type: 'read', key, writer, calledAt, returnedAt: machineMs(), found: last?.value ?? null, last }
  }

  for (let number = 0; number < APPENDS.length * stage.load; number++) {
    const [writer, append] = [`w${number}`, APPENDS[number % APPENDS.length]!]
    // Writers with clients of their own race in separate batches.
    const own = stage.connect().topic(TOPIC, { value: json<Counter>() })
    program.repeat(`raises of ${writer}`, async round => {
      for (let at = 0; at < RAISES_PER_ROUND; at++) {
        const { last, ...call } = await read(writer, keys[Math.floor(Math.random() * keys.length)]!)
        const { key, found: expected } = call
        const [value, calledAt] = [
          { count: (expected?.count ?? 0) + 1, attempt: `${writer}.${round}.${at}` },
          machineMs(),
        ]
        const result = await append(own, key, value, last).then(stored, failed)
        calls.push(call, { type: 'raise', key, writer, calledAt, returnedAt: machineMs(), expected, value, result })
      }
    })
  }

  program.repeat('other records', async round => {
    if (round !== 2) return
    const records = Array.from({ length: OTHER_RECORDS }, (_, at) => ({ key: `other-${at}`, value: 0 }))
    await client
      .topic(TOPIC, { value: json<number>() })
      .appendMany(records, { partition: (await topic.latest(keys[0]!))?.partition ?? 0 })
  })

  async function storedCounters(options: { key?: string }): Promise<StoredCounter[]> {
    const found: StoredCounter[] = []
    for await (const { records } of topic.read({ ...options, from: 'earliest' }))
      for (const record of records) {
        const { key, partition, offset } = record
        if (key!.startsWith('counter-')) found.push({ ...record.value, key: key!, partition, offset })
      }
    return found
  }

  return async () => {
    const lastReads = await Promise.all(keys.map(key => read('checker', key)))
    const byKey = (await Promise.all(keys.map(key => storedCounters({ key })))).flat()
    return violated(checkCounters({ calls, lastReads, log: await storedCounters({}), byKey }))
  }
}

function stored({ partition, offset }: Appended): RaiseResult {
  return { outcome: 'stored', partition, offset }
}

function failed(error: unknown): RaiseResult {
  if (!(error instanceof MillraceError)) throw error
  return { outcome: error.outcome, code: error.code, message: error.message }
}
