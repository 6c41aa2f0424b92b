/** The node's processor time for each appended record, in topics with and without the index. */
import { randomBytes } from 'node:crypto'
import type { Topic } from '@millrace/client'
import { figure } from '../catch-up/promises.ts'
import { median, threeDigits } from '../statistics.ts'
import { appendInCalls, inFlight, keyOf, VALUE } from './load.ts'
import type { MeasuredNode } from './measured-node.ts'

interface Workload {
  readonly name: string
  readonly records: number
  append(topic: Topic<Uint8Array>, keys: Uint32Array, signal: AbortSignal): Promise<void>
}

const KEYS = 1_000_000
const KIB_VALUE = randomBytes(1_024)
const PROMISES_AT_ONCE = 2_000
const SIZES = { full: { turns: 3, share: 1 }, quick: { turns: 1, share: 0.02 } }
/** Size of the warm-up, as a fraction of the records of a measured run. */
const WARM_UP_SHARE = 0.25

const WORKLOADS: readonly Workload[] = [
  {
    name: '100 B, 500 a call',
    records: 1_000_000,
    append: (topic, keys, signal) => appendInCalls(topic, keys, VALUE, signal),
  },
  {
    name: '1 KiB, 500 a call',
    records: 200_000,
    append: (topic, keys, signal) => appendInCalls(topic, keys, KIB_VALUE, signal),
  },
  {
    name: '100 B, a promise each',
    records: 300_000,
    append: (topic, keys, signal) =>
      inFlight({ count: keys.length, atOnce: PROMISES_AT_ONCE, signal }, at =>
        topic.append({ key: keyOf(keys[at]!), value: VALUE }),
      ),
  },
]

export async function measureAppends(node: MeasuredNode, size: keyof typeof SIZES): Promise<void> {
  const { turns, share } = SIZES[size]
  process.stdout.write(`\nappends: processor time of the node for each record, median (range) of ${turns}\n`)
  for (const workload of WORKLOADS) {
    const keys = new Uint32Array(workload.records * share).map(() => Math.random() * KEYS)
    for (const isIndexed of [false, true])
      await measure(node, workload, keys.subarray(0, keys.length * WARM_UP_SHARE), isIndexed)
    const without: number[] = []
    const indexed: number[] = []
    for (let turn = 0; turn < turns; turn++) {
      without.push(await measure(node, workload, keys, false))
      indexed.push(await measure(node, workload, keys, true))
    }
    figure(workload.name, `without the index ${microseconds(without)}, with it ${microseconds(indexed)}`)
  }
}

async function measure(node: MeasuredNode, workload: Workload, keys: Uint32Array, isIndexed: boolean): Promise<number> {
  const topic = await node.createTopic(`appends-${randomBytes(4).toString('hex')}`, isIndexed)
  const each = await node.microsecondsEach(keys.length, () => workload.append(topic, keys, node.signal))
  await node.client.topics.delete(topic.name)
  return each
}

/** "2.20 µs (2.10–2.45)" */
export function microseconds(samples: number[]): string {
  // Sorts them.
  const middle = median(samples)
  return `${threeDigits(middle)} µs (${threeDigits(samples[0]!)}–${threeDigits(samples.at(-1)!)})`
}
