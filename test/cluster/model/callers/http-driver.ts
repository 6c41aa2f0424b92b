/** Makes each call as one request over HTTP, at the node that the call names. */
import { MillraceError } from '@millrace/client'
import { ClusterUser, type TestCluster } from '../../../end-to-end/base/testkit.ts'
import { type Header, valueIn } from '../base/calls.ts'
import type { Place, SeenRecord } from '../base/history.ts'
import { type NewDriver, NoAnswer, type RunningCall } from './driver.ts'
import { EVERY_SECOND, resultOf, WAIT_MS } from './sdk-driver.ts'

interface HttpRequest {
  readonly method?: string
  readonly query?: Readonly<Record<string, string | number | boolean | null | undefined>>
  /** A string is sent as text, with a record on each line, and anything else as JSON. */
  readonly body?: string | object
}

export interface RecordLine extends Place {
  readonly key: string | null
  readonly value: string | null
  readonly timestamp: number
  readonly headers?: Readonly<Record<string, string>>
  readonly headerList?: readonly { readonly name: string; readonly value: string }[]
}

/** Resolves with the lines of the answer. @throws MillraceError with the node's code and outcome; NoAnswer */
export type Send = <T>(call: Pick<RunningCall, 'node' | 'signal'>, path: string, request?: HttpRequest) => Promise<T[]>

export function httpSender(cluster: TestCluster): Send {
  const users = cluster.urls.map(url => new ClusterUser([url], cluster.access))
  return async ({ node, signal }, path, { body, query = {}, method = body === undefined ? 'GET' : 'POST' } = {}) => {
    const given = Object.entries(query).flatMap(([name, value]): [string, string][] =>
      value === undefined || value === null ? [] : [[name, String(value)]],
    )
    const isText = typeof body === 'string'
    const content = body !== undefined && {
      body: isText ? body : JSON.stringify(body),
      headers: { 'content-type': isText ? 'text/plain' : 'application/json' },
    }
    const response = await users[node - 1]!.fetch(`/v1/${path}?${new URLSearchParams(given)}`, {
      method,
      signal,
      ...content,
    }).catch((error: NodeJS.ErrnoException) => Promise.reject(new NoAnswer(error.code ?? error.name, error.message)))
    const lines = (await response.text()).split('\n').flatMap(line => (line === '' ? [] : [JSON.parse(line)]))
    // A read that fails after its first record has the error in its last line. A job's `error` is text.
    const error: MillraceError | string | undefined = lines.at(-1)?.error
    if (typeof error === 'object') throw new MillraceError(error.code, error.message, error)
    if (!response.ok) throw new Error(`${path}: ${response.status} without an error`)
    return lines
  }
}

export function seenByHttp({
  partition,
  offset,
  key,
  value,
  timestamp,
  headers = {},
  headerList,
}: RecordLine): SeenRecord {
  const all = headerList?.map(({ name, value }): Header => [name, value]) ?? Object.entries(headers)
  return { partition, offset, key, value, headers: all, timestamp }
}

export const httpDriver: NewDriver = ({ cluster, plan }) => {
  const send = httpSender(cluster)
  const toGroup = <T>(
    call: RunningCall,
    { topic, group }: { topic: string; group: string },
    route: string,
    body: object,
  ) => send<T>(call, `topics/${topic}/groups/${group}/${route}`, { body })
  return {
    async append({ topic, records, partition, keyOffset }, call) {
      const { key, id } = records[0]!
      const query = {
        key,
        partition,
        id,
        idWindowMs: id && plan.idWindowMs,
        expect: keyOffset === -1 ? 'none' : keyOffset,
      }
      const body = records.map(valueIn).join('\n')
      const [answer] = await send<Place & { records?: Place[] }>(call, `topics/${topic}/records`, { query, body })
      call.answer.results = (answer!.records ?? [answer!]).map(resultOf)
    },
    async appendAll({ records }, call) {
      const body = {
        records: records.map(record => ({
          topic: record.topic,
          key: record.key ?? undefined,
          value: valueIn(record),
          encoding: 'text',
        })),
      }
      const [answer] = await send<{ records: Place[] }>(call, 'records', { body })
      call.answer.results = answer!.records.map(resultOf)
    },
    async read({ topic, from, key }, call) {
      const query = { from: from?.offset, partition: from?.partition, key }
      call.answer.records = (await send<RecordLine>(call, `topics/${topic}/records`, { query })).map(seenByHttp)
    },
    async latest({ topic, key }, call) {
      const lines = await send<RecordLine>(call, `topics/${topic}/latest`, { query: { key } }).catch(error =>
        error.code === 'UNKNOWN_KEY' ? [] : Promise.reject(error),
      )
      call.answer.records = lines.map(seenByHttp)
    },
    erase: ({ topic, key, now }, call) => send(call, `topics/${topic}/erase`, { method: 'POST', query: { key, now } }),
    eraseAll: ({ topic, prefix, now }, call) =>
      send(call, `topics/${topic}/erase`, { method: 'POST', query: { prefix, now } }),
    async schedule({ topic, record, delayMs, times, isCron }, call) {
      const when =
        times === undefined ? { delayMs } : { times, ...(isCron ? { cron: EVERY_SECOND } : { everyMs: 1_000 }) }
      const query = { id: record.id, key: record.key, ...when }
      const [answer] = await send<{ due: number; records?: { due: number }[] }>(call, `topics/${topic}/records`, {
        query,
        body: valueIn(record)!,
      })
      call.answer.due = (answer!.records?.[0] ?? answer!).due
    },
    async cancel({ topic, id, key }, call) {
      const [answer] = await send<{ cancelled: boolean }>(call, `topics/${topic}/schedules/${id}`, {
        method: 'DELETE',
        query: { key },
      })
      call.answer.isCancelled = answer!.cancelled
    },
    async cancelJob(request, call) {
      const [answer] = await toGroup<{ cancelled: boolean }>(call, request, 'cancel', {
        partition: request.partition,
        offset: request.offset,
      })
      call.answer.isCancelled = answer!.cancelled
    },
    seek: (request, call) => toGroup(call, request, 'seek', { to: request.offset, partitions: [request.partition] }),
    retry: (request, call) => toGroup(call, request, 'retry', { key: request.key }),
    pauseKey: (request, call) => toGroup(call, request, 'pause', { key: request.key }),
    resumeKey: (request, call) => toGroup(call, request, 'resume', { key: request.key }),
    async wait({ topic, group, partition, offset, latestOf }, call) {
      const query = { ...(latestOf === undefined ? { partition, offset } : { latestOf }), waitMs: WAIT_MS }
      const [found] = await send<{ state: string; outcome?: string }>(call, `topics/${topic}/groups/${group}/record`, {
        query,
      })
      call.answer.isDone = found!.state === 'done' && found!.outcome === 'done'
    },
    takeBack: (request, call) => toGroup(call, request, 'take-back', {}),
    async openRecords({ topic, group }, call) {
      const [page] = await send<{ records: (Place & { state: string })[] }>(
        call,
        `topics/${topic}/groups/${group}/records`,
        { query: { max: 1_000 } },
      )
      call.answer.failed = page!.records.flatMap(({ state, partition, offset }) =>
        state === 'handedOut' ? [] : { partition, offset },
      )
    },
    trim: ({ topic, partition, offset, force }, call) =>
      send(call, `topics/${topic}/records`, { method: 'DELETE', query: { partition, before: offset, force } }),
    addPartitions: ({ topic, partitions }, call) =>
      send(call, `topics/${topic}`, { method: 'PATCH', body: { partitions } }),
    deleteTopic: ({ topic }, call) => send(call, `topics/${topic}`, { method: 'DELETE' }),
    createTopic: ({ topic }, call) =>
      send(call, 'topics', { body: { name: topic, ...plan.topics[topic], ifNotExists: true } }),
  }
}
