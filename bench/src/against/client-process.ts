/** Runs workloads with the SDK of an installed package. Its argument is a {@link ClientSetup} as JSON. */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { answerRequests } from '../catch-up/asked-process.ts'
import { type Target, WORKLOADS } from './workloads.ts'

export interface ClientSetup {
  /** The folder in which `millrace` is installed. */
  readonly folder: string
  readonly url: string
}

export interface ClientRequest {
  readonly workload: string
  /** `begin` creates and fills the workload's topic. */
  readonly step: 'begin' | 'turn'
}

export interface TurnResult {
  readonly records: number
  readonly ms: number
}

/** Bounds the disk space that appends take, over all partitions. */
const RETENTION_BYTES = 1_073_741_824

const { folder, url }: ClientSetup = JSON.parse(process.argv[2]!)
const sdk: Target['sdk'] = createRequire(join(folder, 'package.json'))('millrace')
const client = sdk.connect(url, { appendTimeoutMs: 60_000 })

async function carryOut({ workload, step }: ClientRequest): Promise<TurnResult | undefined> {
  const { partitions = 1, prepare, turn } = WORKLOADS[workload]!
  const topic = client.topic(workload, { value: sdk.bytes })
  if (step === 'turn') {
    const startedMs = performance.now()
    return { records: await turn(topic, { sdk, url }), ms: performance.now() - startedMs }
  }
  await client.topics.create(workload, { partitions, retentionBytes: Math.floor(RETENTION_BYTES / partitions) })
  await prepare?.(topic)
  return undefined
}

answerRequests(carryOut)
