/** `millrace topics`: create, list, describe, change, copy, trim and delete topics. */
import { formatSize } from '@millrace/broker/text'
import { type Partition, type Topic, TopicService } from '@millrace/proto'
import {
  hasUnknownOffsets,
  LIMITS,
  plainFields,
  recordCount,
  retentionLimits,
  TOPIC_FIELDS,
  TOPIC_MEANINGS,
  topicSettings,
  withoutUnknownOffsets,
} from '@millrace/record'
import { Command, Option } from 'commander'
import { ask, CHANGE_TIMEOUT_MS, change } from '../cluster/node-api.ts'
import { alterTopic, createTopic, describeOutbox, describeTopic } from '../cluster/topic-api.ts'
import { clusterCommand, clusterOf, type JsonFlags } from '../options/common-options.ts'
import { addFieldOptions, namedFields } from '../options/field-options.ts'
import { growthHints } from '../reports/growing-topics.ts'
import { outboxLines } from '../reports/outbox-report.ts'
import { CliError } from '../terminal/cli-error.ts'
import { formatBytes, formatCount, formatCounted, formatDuration, parseCount } from '../terminal/quantities.ts'
import { left, right, tableLines } from '../terminal/table.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { copyCommand } from './topics-copy.ts'

interface CreateOptions extends JsonFlags {
  readonly ifNotExists?: boolean
}

interface TrimOptions extends JsonFlags {
  readonly partition: number
  readonly before: number
  readonly force?: boolean
}

export function topicsCommand(terminal: Terminal): Command {
  const topics = new Command('topics').description('create, list, describe, change, copy, trim and delete topics')
  topics.addCommand(createCommand(terminal))
  topics.addCommand(alterCommand(terminal))
  topics.addCommand(
    clusterCommand('list', 'list all topics').action(async (options: JsonFlags) => {
      const { topics: found } = await ask(clusterOf(options), TopicService.method.listTopics, {})
      if (options.json === true) terminal.print(JSON.stringify(found.map(topicJson)))
      else if (found.length === 0) terminal.note('no topics yet; millrace topics create NAME makes one')
      else printTopics(terminal, found)
    }),
  )
  topics.addCommand(
    clusterCommand('describe', 'show a topic, its partitions and their leaders')
      .argument('<TOPIC>')
      .action(async (name: string, options: JsonFlags) => {
        const cluster = clusterOf(options)
        const topic = await describeTopic(cluster, name, text => terminal.note(text))
        const { targets, problem } = await describeOutbox(cluster, topic)
        if (options.json === true) {
          terminal.print(JSON.stringify({ ...topicJson(topic), outbox: targets.map(target => plainFields(target)) }))
        } else {
          printTopic(terminal, topic)
          for (const line of outboxLines(targets, Date.now())) terminal.print(line)
        }
        if (problem !== undefined) terminal.note(`not all forwarding queues are known: ${problem}`)
        const silent = topic.partitions.filter(hasUnknownOffsets).map(({ partition }) => partition)
        if (silent.length > 0)
          throw new CliError(`no leader answers for partition ${silent.join(', ')}: this description is incomplete`)
      }),
  )
  topics.addCommand(
    clusterCommand('delete', 'delete a topic and all of its records')
      .argument('<TOPIC>')
      .action(async (name: string, options: JsonFlags) => {
        await change(
          clusterOf(options),
          TopicService.method.deleteTopic,
          { name },
          LIMITS.outboxWaitMs + CHANGE_TIMEOUT_MS,
        )
        if (options.json === true) terminal.print(JSON.stringify({ deleted: name }))
        else terminal.note(`topic ${name} is deleted`)
      }),
  )
  topics.addCommand(trimCommand(terminal))
  topics.addCommand(copyCommand(terminal))
  return topics
}

function addSettings(command: Command, withDefaults: boolean): Command {
  const policy = new Option('--cleanup-policy <POLICY>', TOPIC_MEANINGS.cleanupPolicy)
  return addFieldOptions(command, TOPIC_FIELDS, TOPIC_MEANINGS, withDefaults)
    .option('--keys', TOPIC_MEANINGS.keys)
    .option('--no-keys', 'keep no index by key')
    .addOption(policy.choices(TOPIC_FIELDS.cleanupPolicy.choices))
    .addOption(new Option('--keep <WHICH>', TOPIC_MEANINGS.keep).choices(TOPIC_FIELDS.keep.choices))
}

function alterCommand(terminal: Terminal): Command {
  const command = clusterCommand('alter', 'change the given settings of a topic').argument('<TOPIC>')
  return addSettings(command, false).action(async (name: string, options: JsonFlags) => {
    const { topic, warnings } = await alterTopic(clusterOf(options), name, namedFields(TOPIC_FIELDS, options))
    if (options.json === true) terminal.print(JSON.stringify(topicJson(topic)))
    else terminal.note(`topic ${name} is changed: ${configText(topic)}`)
    for (const warning of warnings) terminal.note(`warning: ${warning}`)
  })
}

function createCommand(terminal: Terminal): Command {
  const command = clusterCommand('create', 'create a topic').argument('<TOPIC>')
  return addSettings(command, true)
    .option('--if-not-exists', 'accept an existing topic, and put the given settings into effect')
    .action(async (name: string, options: CreateOptions) => {
      const { ifNotExists = false } = options
      const settings = namedFields(TOPIC_FIELDS, options)
      const { topic, created } = await createTopic(clusterOf(options), { name, ifNotExists, ...settings })
      if (options.json === true) terminal.print(JSON.stringify({ ...topicJson(topic), created }))
      else terminal.note(`topic ${name} ${created ? 'is created' : 'exists'}: ${configText(topic)}`)
    })
}

function trimCommand(terminal: Terminal): Command {
  return clusterCommand('trim', 'permanently remove the oldest records of a partition')
    .argument('<TOPIC>')
    .requiredOption('--partition <P>', 'the partition', text => parseCount(text, '--partition', 0))
    .requiredOption('--before <OFFSET>', 'remove the records below this offset', text =>
      parseCount(text, '--before', 0),
    )
    .option('--force', 'also remove records that consumer groups have not done')
    .action(async (name: string, options: TrimOptions) => {
      const { partition, before, force = false } = options
      const request = { topic: name, partition, beforeOffset: BigInt(before), force }
      const trimmed = await change(clusterOf(options), TopicService.method.trimPartition, request)
      const logStartOffset = Number(trimmed.logStartOffset)
      if (options.json === true)
        terminal.print(JSON.stringify({ topic: name, partition, logStartOffset, logStart: logStartOffset }))
      else terminal.note(`${name}/${partition} starts at offset ${logStartOffset}`)
    })
}

function configText({ config }: Topic): string {
  const { partitions, replication, retentionMs, retentionBytes, retention, ...others } = topicSettings(config!)
  const limits = [
    retentionMs === 0 ? 'no limit of age' : `kept ${formatDuration(retentionMs)}`,
    ...(retentionBytes === 0 ? [] : [`the oldest go above ${formatBytes(retentionBytes)} per partition`]),
  ]
  const kept =
    others.cleanupPolicy === 'compact'
      ? [`every ${others.keep === 'latest' ? 'key' : 'record'} is kept (not in effect: ${limits.join(', ')})`]
      : limits
  return [
    `${partitions} partitions`,
    `replication ${replication}`,
    ...(retention === 'consumed' ? ['kept until consumed'] : kept),
    ...Object.entries(others).map(
      ([name, value]) => `${name} ${typeof value === 'number' ? formatDuration(value) : value}`,
    ),
  ].join(', ')
}

function printTopics(terminal: Terminal, topics: readonly Topic[]): void {
  // Optional columns come last and only when needed, so that scripts find the other columns in fixed positions.
  const hasMore = topics.some(({ config }) => config!.keys === true || config!.cleanupPolicy !== undefined)
  const hasKeep = topics.some(({ config }) => config!.keep !== undefined)
  const columns = [
    ...left('topic'),
    ...right('partitions', 'replication', 'retention', 'records'),
    ...(hasMore ? left('keys', 'cleanup') : []),
    ...(hasKeep ? left('keep') : []),
  ]
  const rows = topics.map(topic => [
    topic.name,
    String(topic.partitions.length),
    String(topic.config!.replication),
    retentionText(topic),
    topic.partitions.some(hasUnknownOffsets) ? 'unknown' : formatCount(recordsOf(topic)),
    ...(hasMore ? [String(topic.config!.keys ?? false), topic.config!.cleanupPolicy ?? 'delete'] : []),
    ...(hasKeep ? [topic.config!.keep ?? 'all'] : []),
  ])
  for (const line of tableLines(columns, rows)) terminal.print(line)
}

/** Formats the retention without spaces, so that scripts can split the columns. */
function retentionText({ config }: Topic): string {
  const { retention } = topicSettings(config!)
  const { retentionMs, retentionBytes } = retentionLimits(config!)
  const limits = [retentionMs > 0 && formatDuration(retentionMs), retentionBytes > 0 && formatSize(retentionBytes)]
  return retention ?? (limits.filter(Boolean).join(',') || 'none')
}

function printTopic(terminal: Terminal, topic: Topic): void {
  terminal.print(`${terminal.paint('bold', topic.name)}: ${configText(topic)}`)
  const columns = [
    ...right('partition', 'leader', 'term'),
    ...left('replicas'),
    ...right('log start', 'high watermark'),
  ]
  const rows = topic.partitions.map(partition => [
    String(partition.partition),
    partition.leaderNode === 0 ? terminal.paint('red', 'none') : String(partition.leaderNode),
    String(partition.term),
    partition.nodes.join(' '),
    ...[partition.logStartOffset, partition.highWatermark].map(offset =>
      hasUnknownOffsets(partition) ? 'unknown' : String(offset),
    ),
  ])
  for (const line of tableLines(columns, rows)) terminal.print(line)
  for (const { haltReason } of topic.partitions) if (haltReason) terminal.print(terminal.paint('red', haltReason))
  for (const line of topic.partitions.flatMap(compactionLines)) terminal.print(line)
  for (const line of topic.partitions.flatMap(purgeLines)) terminal.print(line)
  for (const hint of growthHints([topic])) terminal.print(hint)
  const scheduled = topic.partitions.reduce((sum, partition) => sum + Number(partition.scheduled), 0)
  if (scheduled > 0)
    terminal.print(`${formatCounted(scheduled, 'record')} to come later: millrace schedules list ${topic.name}`)
}

function compactionLines({ partition, compaction }: Partition): readonly string[] {
  if (compaction === undefined) return []
  const { endOffset, records, bytes, isFolding, problem, progress = 'a fold is running' } = compaction
  const kept = `${formatCounted(Number(records), 'record')} (${formatBytes(Number(bytes))})`
  const state = problem === undefined ? (isFolding ? `; ${progress}` : '') : `; a fold or repair fails: ${problem}`
  return [`partition ${partition} keeps ${kept} below offset ${endOffset}${state}`]
}

function purgeLines({ partition, pendingPurge }: Partition): readonly string[] {
  return pendingPurge === undefined
    ? []
    : [`partition ${partition} may still have bytes of erased keys: ${pendingPurge}`]
}

function recordsOf(topic: Topic): number {
  return topic.partitions.reduce((sum, partition) => sum + recordCount(partition), 0)
}

/**
 * A topic as `--json` prints it. For compatibility, `leader` and `logStart` duplicate `leaderNode` and
 * `logStartOffset`, and top-level settings duplicate `config`.
 */
function topicJson({ name, config, partitions }: Topic): object {
  const settings = topicSettings(config!)
  return {
    ...settings,
    name,
    config: settings,
    partitions: partitions.map(({ group: _, ...partition }) => ({
      ...plainFields(partition),
      ...withoutUnknownOffsets(partition),
      ...(partition.compaction && { compaction: plainFields(partition.compaction) }),
      leader: partition.leaderNode === 0 ? null : partition.leaderNode,
      logStart: hasUnknownOffsets(partition) ? undefined : Number(partition.logStartOffset),
    })),
  }
}
