/** Large requests for the plain routes. A route names its parameters and members itself, when it gets an unknown one. */
import type { Route } from '../../../packages/broker/src/ports/http/routes/route-table.ts'
import { LARGE } from '../../../packages/broker/src/testing/large-requests.ts'
import type { ClusterUser, HttpOptions } from '../base/testkit.ts'

export interface RouteCall extends HttpOptions {
  readonly name: string
  readonly path: string
}

/** A little less than the head and the body of a request may have. */
const HEAD_BYTES = 30_000
const BODY_BYTES = 2_000_000
const UNKNOWN = 'zzzzzzzzzzzzzzzz'
const HEADERS = ['accept', 'content-type', 'content-encoding', 'last-event-id', 'origin']

/** @param names for the path */
export async function largeRouteCalls(
  user: ClusterUser,
  { method, path: pattern, accepts }: Route,
  names: Readonly<Record<string, string>>,
): Promise<readonly RouteCall[]> {
  const pathWith = (own: Readonly<Record<string, string>>): string =>
    pattern.replaceAll(/\{(\w+)\}/g, (_, name: string) => own[name]!)
  const path = pathWith(names)
  const headers = { 'content-type': 'application/json', accept: accepts ?? '*/*' }
  const usual = { path, method, headers }
  const call = (name: string, own: Partial<RouteCall>): RouteCall => ({
    ...usual,
    ...own,
    name: `${method} ${pattern}, ${name}`,
  })
  const known = async (query: string, body?: string): Promise<readonly string[]> => {
    const text = await (await user.fetch(path + query, { ...usual, ...(body !== undefined && { body }) })).text()
    return /known are ([^"]*)/.exec(text)?.[1]?.split(', ') ?? []
  }
  const long = 'x'.repeat(HEAD_BYTES)
  const inPath = Object.keys(names).filter(name => pattern.includes(`{${name}}`))
  const inHead = [
    ...inPath.map(name => call(`a long ${name}`, { path: pathWith({ ...names, [name]: long }) })),
    ...[...(await known(`?${UNKNOWN}=1`)), UNKNOWN].flatMap(name => [
      call(`a long ${name}`, { path: `${path}?${name}=${long}` }),
      call(`a long number as ${name}`, { path: `${path}?${name}=${'9'.repeat(HEAD_BYTES)}` }),
    ]),
    call('many parameters', { path: `${path}?${'max=1&'.repeat(HEAD_BYTES / 6)}` }),
    call('many positions', { path: `${path}?from=${Array.from({ length: 4_000 }, (_, at) => `${at}:0`)}` }),
    ...HEADERS.map(name => call(`a long ${name}`, { headers: { ...headers, [name]: 'a/b;q, '.repeat(4_000) } })),
  ]
  if (method !== 'POST' && method !== 'PATCH') return inHead
  const members = await known('', `{"${UNKNOWN}":1}`)
  return [
    ...inHead,
    call('a long unknown member', { body: `{"${'x'.repeat(BODY_BYTES)}":1}` }),
    call('many members', { body: `{${Array.from({ length: 60_000 }, (_, at) => `"${at}":1`)}}` }),
    call('deep JSON', { body: `${'['.repeat(60_000)}${']'.repeat(60_000)}` }),
    ...members.flatMap(member =>
      largeValues(member).map(([what, value]) => {
        const others = Object.entries(NEEDED).filter(([name]) => name !== member && members.includes(name))
        const body = `{${[...others, [member, value]].map(([name, text]) => `"${name}":${text}`)}}`
        return call(`${what} as ${member}`, { body })
      }),
    ),
  ]
}

/** Members without which a route does not look at the others. */
const NEEDED = { to: '"earliest"' }

/** The lists in bodies: an item, and how many there may be. */
const LISTS: Readonly<Record<string, readonly [item: string, max: number]>> = {
  ...Object.fromEntries(['ack', 'extend'].map(name => [name, ['"0-1-2"', 16_384]])),
  ...Object.fromEntries(['nack', 'park', 'release'].map(name => [name, ['{"receipt":"0-1-2","reason":"no"}', 16_384]])),
  records: ['{"topic":"routes","value":1}', 23_000],
  offsets: ['7', 32_768],
  partitions: ['0', 4_096],
}

function largeValues(member: string): readonly (readonly [what: string, json: string])[] {
  const listOf = (item: string, count: number) =>
    [`${count} items`, `[${`${item},`.repeat(count - 1)}${item}]`] as const
  const list = LISTS[member]
  return [
    ['a large text', `"${'x'.repeat(BODY_BYTES)}"`],
    listOf('{}', Math.floor(BODY_BYTES / 3)),
    ...(list === undefined ? [] : [listOf(...list), listOf(list[0], list[1] + 1)]),
  ]
}

/** Appends with many records, and the status that each gets. */
export function largeBodies(topic: string): readonly (RouteCall & { readonly status: number })[] {
  const [text, lines] = ['text/plain', 'application/x-ndjson']
  const long = 'x'.repeat(HEAD_BYTES)
  const bodies: readonly (readonly [name: string, status: number, type: string, body: string, query?: string])[] = [
    ['65,536 lines', 200, text, 'a\n'.repeat(65_536)],
    ['65,537 lines', 413, text, 'a\n'.repeat(65_537)],
    ['only line ends', 413, text, '\n'.repeat(BODY_BYTES)],
    ['only line ends of old Macs', 413, text, '\r'.repeat(BODY_BYTES)],
    ['65,536 lines with a long key', 413, text, 'a\n'.repeat(65_536), `key=${long}`],
    ['65,536 lines of JSON', 200, lines, '{"n":1}\n'.repeat(65_536)],
    ['65,536 items of an array', 200, lines, `[\n${'{"n":1},'.repeat(65_535)}{}]`],
    ['a million lines of JSON', 413, lines, '1\n'.repeat(BODY_BYTES / 2)],
    ['blank lines before JSON', 200, lines, `${'\n'.repeat(BODY_BYTES)}1`],
    ['one long line of JSON', 413, lines, `[${'{},'.repeat(BODY_BYTES / 3)}{}]\n`],
    ['a record of small values', 200, 'application/json', `[${'{},'.repeat(340_000)}{}]`],
    ['16,384 lines for later', 200, text, 'a\n'.repeat(16_384), 'delayMs=1h'],
    ['lines for later with a long key', 400, text, 'a\n'.repeat(65_536), `delayMs=1h&key=${long}`],
    ['a long cron expression', 400, text, 'a\n'.repeat(16_384), `cron=${'1,'.repeat(HEAD_BYTES / 2)}1+*+*+*+*`],
  ]
  const appends = bodies.map(([name, status, type, body, query = '']) => ({
    name: `an append of ${name}`,
    path: `/v1/topics/${topic}/records?${query}`,
    method: 'POST',
    headers: { 'content-type': type },
    body,
    status,
  }))
  return [...appends, ...largeJsonRecords(topic)]
}

/** The same for records that name their topic in a JSON body. */
function largeJsonRecords(topic: string): readonly (RouteCall & { readonly status: number })[] {
  const recordOf = (value: string, name = topic): string => `{"topic":"${name}","value":${value}}`
  const times = (count: number, item: string): string => Array(count).fill(item).join()
  const all = (records: string) => ['/v1/records', `{"records":[${records}]}`] as const
  const settle = (acks: string) => [`/v1/topics/${topic}/groups/${LARGE.group}/settle`, `{"ack":[${acks}]}`] as const
  const ackOf = (records: string, offset: number = 1): string => `{"receipt":"0-${offset}-2","append":[${records}]}`
  const acks = Array.from({ length: 11_000 }, (_, offset) => ackOf(recordOf('1'), offset))
  const bodies: readonly (readonly [name: string, status: number, path: string, body: string])[] = [
    ['23,000 records of two topics', 200, ...all(times(11_500, `${recordOf('1')},${recordOf('2', 'routes')}`))],
    ['too many records', 400, ...all(times(60_000, recordOf('1')))],
    ['a record of small values among others', 200, ...all(recordOf(`[${times(340_000, '{}')}]`))],
    ['too large a record among others', 413, ...all(recordOf(`[${times(660_000, '{}')}]`))],
    ['23,000 results of one job', 200, ...settle(ackOf(times(23_000, recordOf('1'))))],
    ['results of 11,000 jobs', 200, ...settle(acks.join())],
    ['11,000 results of one receipt', 400, ...settle(times(11_000, ackOf(recordOf('1'))))],
  ]
  const headers = { 'content-type': 'application/json' }
  return bodies.map(([name, status, path, body]) => ({ name, path, method: 'POST', headers, body, status }))
}
