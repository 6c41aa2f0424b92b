/** A small S3 on loopback with one bucket, named `bucket`. It checks Content-MD5, but no signature. */
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'

export type Answer = (response: ServerResponse) => void

export interface MockS3 {
  readonly server: Server
  readonly env: Readonly<Record<string, string>>
  readonly requests: { readonly headers: IncomingMessage['headers']; readonly body: Buffer }[]
  /** Answers that replace the next regular ones. */
  readonly script: Answer[]
}

type Objects = Map<string, { readonly body: Buffer; readonly modified: Date }>

const PAGE_KEYS = 2

export function s3Error(status: number, code: string, more = '', headers: Record<string, string> = {}): Answer {
  return response => response.writeHead(status, headers).end(`<Error><Code>${code}</Code>${more}</Error>`)
}

/** The server is closed after the test. */
export async function startMockS3(): Promise<MockS3> {
  const objects: Objects = new Map()
  const requests: MockS3['requests'] = []
  const script: Answer[] = []
  const server = createServer((request, response) => {
    buffer(request).then(
      body => {
        requests.push({ headers: request.headers, body })
        const answer = script.shift() ?? regularAnswer(objects, request, body)
        answer(response)
      },
      () => response.destroy(),
    )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const env = {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    AWS_ACCESS_KEY_ID: 'id',
    AWS_SECRET_ACCESS_KEY: 'hiddenKey',
    AWS_SESSION_TOKEN: 'hiddenToken',
  }
  return { server, env, requests, script }
}

function regularAnswer(objects: Objects, { method, url, headers }: IncomingMessage, body: Buffer): Answer {
  const { pathname, searchParams } = new URL(url!, 'http://127.0.0.1')
  // Like S3, this reads a plus sign in a path as a space.
  const [, bucket, ...parts] = decodeURIComponent(pathname.replaceAll('+', ' ')).split('/')
  const key = parts.join('/')
  if (bucket !== 'bucket') return s3Error(404, 'NoSuchBucket')
  if (key === '') return response => response.end(listing(objects, searchParams))
  if (method === 'DELETE') {
    objects.delete(key)
    return response => response.writeHead(204).end()
  }
  if (method === 'PUT') {
    if (headers['content-md5'] !== hash('md5', body, 'base64')) return s3Error(400, 'BadDigest')
    objects.set(key, { body, modified: new Date() })
  }
  const object = objects.get(key)
  if (object === undefined) return s3Error(404, 'NoSuchKey')
  return response => response.setHeader('etag', '"tag"').end(method === 'GET' ? object.body : undefined)
}

function listing(objects: Objects, query: URLSearchParams): string {
  const after = query.get('continuation-token')?.slice('+/='.length) ?? ''
  const keys = [...objects.keys()].filter(key => key.startsWith(query.get('prefix') ?? '') && key > after).sort()
  const escaped = (text: string): string => text.replaceAll('&', '&amp;').replaceAll("'", '&#39;')
  const entries = keys.slice(0, PAGE_KEYS).map(key => {
    const { body, modified } = objects.get(key)!
    const time = `<LastModified>${modified.toISOString()}</LastModified>`
    return `<Contents><Key>${escaped(key)}</Key>${time}<Size>${body.length}</Size></Contents>`
  })
  const isTruncated = keys.length > PAGE_KEYS
  const next = isTruncated ? `<NextContinuationToken>+/=${escaped(keys[PAGE_KEYS - 1]!)}</NextContinuationToken>` : ''
  return `<ListBucketResult><IsTruncated>${isTruncated}</IsTruncated>${next}${entries.join('')}</ListBucketResult>`
}
