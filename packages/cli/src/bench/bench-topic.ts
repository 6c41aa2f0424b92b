/**
 * The topic of a benchmark run. A new topic is deleted afterwards. An existing topic is never deleted, and must be
 * empty or hold only records of `millrace bench`.
 */
import { randomBytes } from 'node:crypto'
import type { Client, Topic as SdkTopic } from '@millrace/client'
import { type Topic, TopicService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { ClusterTarget } from '../cluster/cluster-target.ts'
import { change } from '../cluster/node-api.ts'
import { createTopic, describeTopic } from '../cluster/topic-api.ts'
import { waitFor } from '../process/wait-for.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { BenchRecordCheck } from './bench-records.ts'

type Handle = SdkTopic<Uint8Array | null>

export interface TopicRequest {
  /** The benchmark topic's name. Default: random. */
  readonly name?: string | undefined
  /** Partition count, if the topic is created. */
  readonly partitions?: number | undefined
  readonly replication?: number | undefined
}

/** The readable offset range of one partition. */
export interface PartitionRange {
  readonly partition: number
  readonly logStart: number
  readonly end: number
}

const NO_VALUE = new Uint8Array(0)
/** Timeout for a new topic's leaders. It grows with the partition count, because nodes open replicas sequentially. */
const LEADERS_TIMEOUT = { ms: 15_000, msPerPartition: 100 }

export class BenchTopic {
  readonly name: string
  /** Whether this benchmark run created the topic. */
  readonly created: boolean
  readonly replication: number
  readonly handle: Handle
  /** Each partition's offset range at the start of the benchmark. */
  readonly ranges: readonly PartitionRange[]
  readonly #cluster: ClusterTarget

  private constructor(cluster: ClusterTarget, topic: Topic, handle: Handle, created: boolean) {
    this.#cluster = cluster
    this.handle = handle
    this.name = topic.name
    this.created = created
    this.replication = topic.config?.replication ?? 0
    this.ranges = rangesOf(topic)
  }

  /**
   * @throws CliError if the topic has records that no benchmark wrote, or differs from the requested settings
   * @throws MillraceError UNREACHABLE, INVALID_NAME, INVALID_ARGUMENT
   */
  static async open(cluster: ClusterTarget, client: Client, request: TopicRequest): Promise<BenchTopic> {
    const { bytes, nullable } = await import('@millrace/client')
    const handle = (name: string): Handle => client.topic(name, { value: nullable(bytes) })
    const existing = request.name === undefined ? undefined : await existingTopic(cluster, request.name)
    if (existing === undefined) {
      const { name = `bench-${randomBytes(4).toString('hex')}`, partitions = 1, replication } = request
      const config = replication === undefined ? {} : { replication }
      await createTopic(cluster, { name, partitions, ...config })
      const topic = await waitForLeaders(cluster, name, partitions).catch(async error => {
        await change(cluster, TopicService.method.deleteTopic, { name })
        throw error
      })
      return new BenchTopic(cluster, topic, handle(name), true)
    }
    const topic = new BenchTopic(cluster, existing, handle(existing.name), false)
    topic.#compare(request)
    await topic.#refuseForeign()
    return topic
  }

  /** Fetches the current offset ranges. They may lag slightly if a follower responds. */
  async rangesNow(): Promise<readonly PartitionRange[]> {
    return rangesOf(await describeTopic(this.#cluster, this.name))
  }

  /** Deletes the topic if this benchmark run created it. */
  async remove(): Promise<void> {
    if (this.created) await change(this.#cluster, TopicService.method.deleteTopic, { name: this.name })
  }

  #compare({ partitions, replication }: TopicRequest): void {
    for (const [option, wanted, there] of [
      ['--partitions', partitions, this.ranges.length],
      ['--replication', replication, this.replication],
    ] as const) {
      if (wanted === undefined || wanted === there) continue
      const what = `topic ${this.name} exists with ${there}`
      throw new CliError(`${option} ${wanted}: ${what}; leave the option out, or name another topic`, EXIT.usage)
    }
  }

  /** Throws if the oldest or newest record of any partition was not written by `millrace bench`. */
  async #refuseForeign(): Promise<void> {
    const check = new BenchRecordCheck()
    for (const { partition, logStart, end } of this.ranges) {
      if (end === logStart) continue
      for (const offset of new Set([logStart, end - 1])) {
        for await (const { records } of this.handle.read({ from: { offset, partition }, batchBytesMax: 1 })) {
          const [first] = records
          if (first !== undefined && !check.isOwn(first.value ?? NO_VALUE)) throw this.#foreign(partition, offset)
          break
        }
      }
    }
  }

  #foreign(partition: number, offset: number): CliError {
    const where = `partition ${partition}, offset ${offset}`
    return new CliError(
      `topic ${this.name} has records that millrace bench did not append (${where}), and is left alone: name another, or omit --topic to create one`,
      EXIT.usage,
    )
  }
}

async function existingTopic(cluster: ClusterTarget, name: string): Promise<Topic | undefined> {
  try {
    return await describeTopic(cluster, name)
  } catch (error) {
    if (error instanceof MillraceError && error.code === 'UNKNOWN_TOPIC') return undefined
    throw error
  }
}

/** Waits for a new topic's first elections, so that they are not measured. */
async function waitForLeaders(cluster: ClusterTarget, name: string, partitions: number): Promise<Topic> {
  const find = async (): Promise<Topic | false> => {
    const topic = await describeTopic(cluster, name)
    return topic.partitions.every(({ leaderNode }) => leaderNode !== 0) && topic
  }
  return await waitFor(find, {
    what: `leaders of the ${partitions} partitions of ${name}`,
    timeoutMs: LEADERS_TIMEOUT.ms + partitions * LEADERS_TIMEOUT.msPerPartition,
    // The cost of each poll grows with the number of partitions.
    everyMs: 50 + partitions / 2,
  })
}

function rangesOf({ partitions }: Topic): readonly PartitionRange[] {
  return partitions.map(({ partition, logStartOffset, highWatermark }) => ({
    partition,
    logStart: Number(logStartOffset),
    end: Number(highWatermark),
  }))
}
