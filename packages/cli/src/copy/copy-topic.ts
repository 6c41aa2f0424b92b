/**
 * Copies a topic's records into another topic. All checks come before the first append. Partitions are copied one after
 * another, with one batch in flight, so memory does not grow with the topic.
 */
import type { Topic as DescribedTopic } from '@millrace/proto'
import {
  differencesText,
  differingSettings,
  mayBeDefaultRetention,
  namedTopicTexts,
  type TopicSettings,
  topicSettings,
  topicTexts,
} from '@millrace/record'
import { describeCluster } from '../cluster/node-api.ts'
import { createTopic, describeTopic } from '../cluster/topic-api.ts'
import { CliError, errorCodeOf } from '../terminal/cli-error.ts'
import { formatCounted } from '../terminal/quantities.ts'
import { type CopyEnd, type CopyWatch, naming, rangesOf } from './copy-end.ts'
import { type CopiedPartition, PartitionCopy } from './partition-copy.ts'
import { checkSource, refusal } from './source-checks.ts'

export interface CopyOptions extends CopyWatch {
  readonly allowsMovedKeys: boolean
  readonly onNote: (line: string) => void
}

export interface CopiedTopic {
  /** Whether this run has created the target. */
  readonly created: boolean
  readonly partitions: readonly CopiedPartition[]
  /** Scheduled records that stay in the source, as far as the responding node has their partitions. */
  readonly scheduled: number
}

/** @throws CliError; any error once the signal has aborted */
export async function copyTopic(source: CopyEnd, target: CopyEnd, options: CopyOptions): Promise<CopiedTopic> {
  const described = await naming(source, describeTopic(source.cluster, source.topic.name))
  const ranges = await rangesOf(source, described)
  await checkSource({ side: source, described, ranges }, options.allowsMovedKeys, options)
  options.signal.throwIfAborted()
  const settings = await naming(source, copiedSettings(source, described))
  const { topic, created } = await naming(target, ensureTarget(target, described, settings, options))
  const targetRanges = await rangesOf(target, topic)
  const copies = ranges.map(
    (range, at) => new PartitionCopy({ side: source, range }, { side: target, range: targetRanges[at]! }, options),
  )
  const starts: number[] = []
  for (const copy of copies) starts.push(await copy.findStart())
  const partitions: CopiedPartition[] = []
  for (const [at, copy] of copies.entries()) partitions.push(await copy.run(starts[at]!, topic.config?.keys === true))
  await checkUnchanged(source, described)
  await checkUnchanged(target, topic)
  const scheduled = described.partitions.reduce((sum, partition) => sum + Number(partition.scheduled), 0)
  return { created, partitions, scheduled }
}

async function copiedSettings({ cluster }: CopyEnd, { config }: DescribedTopic): Promise<TopicSettings> {
  // The number of replicas belongs to a cluster: a source that was restored onto one node has only one.
  const { replication: _, ...settings } = topicSettings(config!)
  const { featureLevel } = await describeCluster(cluster)
  // The target would take a default limit of the source for a chosen one.
  return mayBeDefaultRetention(settings.retentionMs, featureLevel) ? { ...settings, retentionMs: 0 } : settings
}

async function ensureTarget(
  { cluster, topic: { name } }: CopyEnd,
  source: DescribedTopic,
  settings: TopicSettings,
  { onNote }: CopyOptions,
): Promise<{ readonly topic: DescribedTopic; readonly created: boolean }> {
  // Describe first, so that a copy into an existing topic needs no permission to create one.
  const ensured = await describeTopic(cluster, name).then(
    topic => ({ topic, created: false }),
    (error: unknown) => {
      if (errorCodeOf(error) !== 'UNKNOWN_TOPIC') throw error
      return createTopic(cluster, { name, ifNotExists: true, ...settings })
    },
  )
  const { partitions, config } = ensured.topic
  if (partitions.length !== source.partitions.length)
    throw refusal(
      `target ${name} has ${formatCounted(partitions.length, 'partition')} and the source has ${source.partitions.length}, so keys would not stay in their partitions; copy into a new topic with --to-topic`,
    )
  const wanted = namedTopicTexts(settings)
  const current = topicTexts(topicSettings(config!))
  const differing = differingSettings(wanted, current)
  if (differing.length > 0)
    onNote(`topic ${name} has ${differencesText(differing, wanted, current)}, and keeps its settings`)
  return ensured
}

/** Reads and appends name their topic, so they would not notice each replacement, nor added partitions. */
async function checkUnchanged(side: CopyEnd, described: DescribedTopic): Promise<void> {
  if ((await rangesOf(side, described)).length === described.partitions.length) return
  throw new CliError(`${side.role} ${described.name} got more partitions during the copy; copy again into a new topic`)
}
