/** The workloads whose costs are recorded. All use one partition on three nodes, and records of 100 B. */
import type { Topic } from '@millrace/client'

type Bytes = Topic<Uint8Array>

export interface Workload {
  /** The records that one round handles. */
  readonly records: number
  /** Appends what each round reads. */
  prepare?(topic: Bytes): Promise<void>
  round(topic: Bytes, n: number): Promise<void>
}

const value = new Uint8Array(100)
const BATCH_RECORDS = 500
const SINGLE_RECORDS = 300
const RECORDS = 50_000

async function appendBatches(topic: Bytes, keys?: number): Promise<void> {
  for (let first = 0; first < RECORDS; first += BATCH_RECORDS) {
    const recordAt = (i: number) => (keys === undefined ? { value } : { value, key: `key-${(first + i) % keys}` })
    await topic.appendMany(Array.from({ length: BATCH_RECORDS }, (_, i) => recordAt(i)))
  }
}

async function catchUp(topic: Bytes, n: number): Promise<void> {
  const { promise: caughtUp, resolve } = Promise.withResolvers<void>()
  let handled = 0
  const worker = topic.consume({ group: `group-${n}` }).run(() => {
    if (++handled === RECORDS) resolve()
  })
  await caughtUp
  await worker.stop()
}

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  'a single append': {
    records: SINGLE_RECORDS,
    async round(topic) {
      for (let i = 0; i < SINGLE_RECORDS; i++) await topic.append({ value })
    },
  },
  'appends in batches': { records: RECORDS, round: topic => appendBatches(topic) },
  'a read': {
    records: RECORDS,
    prepare: appendBatches,
    async round(topic) {
      let bytes = 0
      for await (const { records } of topic.read({ from: 'earliest' }))
        for (const record of records) bytes += record.value.length
      if (bytes !== RECORDS * value.length) throw new Error(`the read returned ${bytes} bytes`)
    },
  },
  'a group': { records: RECORDS, prepare: appendBatches, round: catchUp },
  'a group with keys': { records: RECORDS, prepare: topic => appendBatches(topic, 1_000), round: catchUp },
}
