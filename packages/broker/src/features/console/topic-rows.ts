/** Paginated list of topics for the console. Each node contributes the counts of the partitions that it leads. */

import { create } from '@bufbuild/protobuf'
import {
  type ConsoleService,
  ListTopicRowsResponseSchema,
  Permission,
  type TopicRow,
  TopicRowSchema,
} from '@millrace/proto'
import { recordCount } from '@millrace/record'
import { wallMs } from '@millrace/record/real-timers'
import { configMessage, type TopicInfo } from '@millrace/topics'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { ScatterGatherMethod } from '../../core/cluster/node-call.ts'
import { otherNodes } from '../../core/cluster/other-nodes.ts'
import type { PolledRecord } from '../../core/read/record-times.ts'
import { type Columns, cutRows, isWanted } from './row-page.ts'

const COLUMNS: Columns<TopicRow> = {
  name: row => row.name,
  records: row => row.records,
  bytes: row => row.bytes,
  newest: row => row.newestTime,
  groups: row => row.groups,
  rate: row => row.rate,
  missing: row => row.partitionsMissing,
}

export const listTopicRows: ScatterGatherMethod<typeof ConsoleService.method.listTopicRows> = {
  handle: async (context, { page, topic: only }, { access }) => {
    const infos = context.topics
      .list()
      .filter(({ name }) => (only === '' ? isWanted(name, page) : name === only))
      .filter(({ name }) => access?.may(Permission.KNOW_TOPIC, name) ?? true)
    const topics = infos.map(info => rowOf(context, info))
    await addNewestTimes(context, infos, topics)
    return create(ListTopicRowsResponseSchema, { topics, total: topics.length })
  },
  others: otherNodes,
  join: (_context, { page }, [own, ...others]) => {
    const rows = new Map(own.topics.map(row => [row.name, row]))
    for (const row of others.flatMap(({ topics }) => topics)) {
      const known = rows.get(row.name)
      if (known !== undefined) add(known, row)
    }
    return { topics: cutRows(own.topics, page, COLUMNS), total: own.total }
  },
}

function rowOf(context: BrokerContext, { id, name, config, partitions }: TopicInfo): TopicRow {
  const { topics } = context
  const row = create(TopicRowSchema, { name, config: configMessage(config) })
  row.groups = topics.consumers.countOf(id)
  row.rate = context.features.console.history.recent(`topic/${name}/appended`, wallMs())
  row.partitionsMissing = partitions.length
  for (const { partition } of partitions) {
    const here = topics.partition(name, partition)
    if (here?.core.leading !== true) continue
    row.partitionsMissing--
    const { logStartOffset, highWatermark, group } = here.core
    row.records += BigInt(recordCount({ logStartOffset, highWatermark, compaction: topics.compaction.status(group) }))
    row.appended += BigInt(here.core.highWatermark)
    row.bytes += BigInt(here.core.logBytes)
    row.scheduled += BigInt(here.schedules.size)
  }
  return row
}

async function addNewestTimes(context: BrokerContext, infos: readonly TopicInfo[], rows: readonly TopicRow[]) {
  const newest = new Map<string, PolledRecord>()
  for (const { name: topic, partitions } of infos) {
    for (const { partition } of partitions) {
      const here = context.topics.partition(topic, partition)
      if (here?.core.leading !== true || here.core.highWatermark === here.core.logStartOffset) continue
      newest.set(`${topic}/${partition}`, { topic, partition, offset: here.core.highWatermark - 1 })
    }
  }
  const byName = new Map(rows.map(row => [row.name, row]))
  for (const [name, timeMs] of await context.features.console.newest.timesOf(newest)) {
    const row = byName.get(newest.get(name)!.topic)!
    row.newestTime = latest(row.newestTime, BigInt(timeMs))
  }
}

function add(row: TopicRow, other: TopicRow): void {
  row.records += other.records
  row.appended += other.appended
  row.bytes += other.bytes
  row.rate += other.rate
  row.scheduled += other.scheduled
  // Each node reports the partitions that it does not lead as missing, so subtract those that the other node leads.
  row.partitionsMissing = Math.max(0, row.partitionsMissing + other.partitionsMissing - row.config!.partitions)
  if (other.newestTime !== undefined) row.newestTime = latest(row.newestTime, other.newestTime)
}

function latest(a: bigint | undefined, b: bigint): bigint {
  return a === undefined || b > a ? b : a
}
