/** Makes calls with one client of the SDK. */
import {
  type Appended,
  AppendManyError,
  type Client,
  connect,
  MillraceError,
  nullable,
  type OpenRecordsPage,
  type ReceivedRecord,
  type Topic,
  text,
} from '@millrace/client'
import { type DrawnRecord, type Request, valueIn } from '../base/calls.ts'
import type { RecordResult, SeenRecord } from '../base/history.ts'
import { type CallerPlan, LETTERS, LETTERS_PLAN } from '../base/plan.ts'
import { headersOf } from '../cluster/observer.ts'
import { type NewDriver, NoAnswer, type Scene, urlsFrom } from './driver.ts'

type Value = string | null

export const EVERY_SECOND = '* * * * * *'
export const WAIT_MS = 3_000
/** So small that lists have several pages. */
const PAGE_MAX = 5

export function topicOf(client: Client, name: string, idWindowMs?: number): Topic<Value> {
  return client.topic(name, { value: nullable(text), idWindowMs })
}

export function connectAs({ cluster }: Scene, { limitMs, isCompressed, options, node }: CallerPlan): Client {
  return connect(urlsFrom(cluster, node), {
    ...cluster.access,
    appendTimeoutMs: limitMs,
    compression: isCompressed ? 'zstd' : 'none',
    ...options,
  })
}

export function seenBySdk(record: ReceivedRecord<Value>): SeenRecord {
  const { partition, offset, key, value, timestamp, id = null, partOf, scheduledFor = null } = record
  const fields = { headers: headersOf(record.headers), timestamp, flow: partOf?.id ?? null, scheduledFor }
  // The id of a scheduled record is not shown.
  return { partition, offset, key, value, ...fields, ...(scheduledFor === null && { id }) }
}

export function resultOf(result: Pick<Appended, 'partition' | 'offset' | 'duplicate'> | MillraceError): RecordResult {
  if (result instanceof MillraceError) return { outcome: result.outcome }
  const { partition, offset, duplicate } = result
  return { outcome: 'ok', place: { partition, offset }, isDuplicate: duplicate === true }
}

function inputOf(record: DrawnRecord, topic: string) {
  const { key, headers, id, flow } = record
  return {
    key,
    value: valueIn(record),
    headers,
    ...(id !== undefined && { id }),
    ...(flow !== undefined && { partOf: { topic, id: flow } }),
  }
}

async function append(topic: Topic<Value>, request: Request<'append'>, signal: AbortSignal): Promise<Appended[]> {
  const { partition, keyOffset, partitionOffset } = request
  const inputs = request.records.map(record => inputOf(record, topic.name))
  const expect = keyOffset === undefined ? undefined : { keyOffset: keyOffset < 0 ? ('none' as const) : keyOffset }
  if (inputs.length > 1) return await topic.appendMany(inputs, { partition, expect, signal })
  return [
    await topic.append({
      ...inputs[0]!,
      partition,
      expect: partitionOffset === undefined ? expect : { partitionOffset },
      signal,
    }),
  ]
}

export const sdkDriver: NewDriver = (scene, caller) => {
  const { plan } = scene
  let client = connectAs(scene, caller)
  const topic = (name: string): Topic<Value> => topicOf(client, name, plan.idWindowMs)
  return {
    async append(request, { signal, answer }) {
      try {
        answer.results = (await append(topic(request.topic), request, signal)).map(resultOf)
      } catch (error) {
        if (error instanceof AppendManyError) answer.results = error.results.map(resultOf)
        throw error
      }
    },
    async appendAll({ records }, { signal, answer }) {
      const outgoing = records.map(record => topic(record.topic).record(inputOf(record, record.topic)))
      answer.results = (await client.appendAll(outgoing, { signal })).map(resultOf)
    },
    async read({ topic: name, from, key, liveMs }, { signal, answer }) {
      answer.records = []
      for await (const { records } of topic(name).read({
        from: from ?? 'earliest',
        key,
        live: liveMs !== undefined,
        signal,
      }))
        answer.records.push(...records.map(seenBySdk))
    },
    async latest({ topic: name, key }, { signal, answer }) {
      const record = await topic(name).latest(key, { signal })
      answer.records = record === undefined ? [] : [seenBySdk(record)]
    },
    erase: ({ topic: name, key, now }, { signal }) => topic(name).erase(key, { now, signal }),
    eraseAll: ({ topic: name, prefix, now }, { signal }) => topic(name).eraseAll({ prefix, now, signal }),
    async schedule({ topic: name, record, delayMs, times, isCron }, { signal, answer }) {
      const when =
        times === undefined ? { delayMs } : { times, ...(isCron ? { cron: EVERY_SECOND } : { everyMs: 1_000 }) }
      answer.due = (await topic(name).schedule({ ...inputOf(record, name), id: record.id!, ...when, signal })).due
    },
    async cancel({ topic: name, id, key }, { signal, answer }) {
      answer.isCancelled = await topic(name).schedules.cancel({ id, key, signal })
    },
    async cancelJob({ topic: name, group, partition, offset }, { signal, answer }) {
      answer.isCancelled = await client.groups.cancel(name, group, { partition, offset }, { signal })
    },
    seek: ({ topic: name, group, partition, offset }, { signal }) =>
      client.groups.seek(name, group, { partition, offset }, { signal }),
    retry: ({ topic: name, group, key }, { signal }) =>
      client.groups.retry(name, group, { ...(key !== undefined && { key }), signal }),
    pauseKey: ({ topic: name, group, key }, { signal }) => client.groups.pause(name, group, { key, signal }),
    resumeKey: ({ topic: name, group, key }, { signal }) => client.groups.resume(name, group, { key, signal }),
    async wait({ topic: name, group, partition, offset, latestOf }, { signal, answer }) {
      const job = latestOf === undefined ? { partition, offset } : { latestOf }
      await client.groups.wait(name, group, job, { timeoutMs: WAIT_MS, signal })
      answer.isDone = true
    },
    takeBack: ({ topic: name, group }, { signal }) => client.groups.takeBack(name, group, { signal }),
    async openRecords({ topic: name, group }, { signal, answer }) {
      let after: OpenRecordsPage['next']
      do {
        const page = await client.groups.openRecords(name, group, {
          max: PAGE_MAX,
          partial: true,
          signal,
          ...(after && { after }),
        })
        if (page.nodesMissing.length > 0) throw new NoAnswer('NODES_MISSING', `${page.nodesMissing}`)
        const failed = page.records.filter(({ state }) => state !== 'handedOut')
        answer.failed = [...(answer.failed ?? []), ...failed.map(({ partition, offset }) => ({ partition, offset }))]
        after = page.next
      } while (after !== undefined)
    },
    addPartitions: ({ topic: name, partitions }, { signal }) => client.topics.alter(name, { partitions }, { signal }),
    deleteTopic: ({ topic: name }, { signal }) => client.topics.delete(name, { signal }),
    createTopic: ({ topic: name }, { signal }) =>
      client.topics.ensure(name, name === LETTERS ? LETTERS_PLAN : plan.topics[name], { signal }),
    closeClient() {
      const closing = client
      client = connectAs(scene, caller)
      return closing.close()
    },
  }
}
