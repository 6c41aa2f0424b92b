import { randomBytes } from 'node:crypto'
import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { type Answer, type MockS3, s3Error, startMockS3 } from '../../../testing/mock-s3.ts'
import { NEVER, namesIn, testStoreContract } from '../../../testing/store-contract.ts'
import { openStore } from './open-store.ts'
import { openCredentials, type S3Credentials } from './s3-credentials.ts'
import { bucketLocation } from './s3-location.ts'
import { S3Store, type S3Timing } from './s3-store.ts'

const BODY = Buffer.from('body')
const ECHO = '<Message>hiddenToken</Message><Token-0>hiddenToken</Token-0>'

testStoreContract(async () => {
  const { env } = await startMockS3()
  return prefix => openStore(`s3://bucket/${prefix}`, env)
})

/** A store that retries without waiting. */
async function start(
  timing: Partial<S3Timing> = {},
  credentials?: S3Credentials,
): Promise<MockS3 & { store: S3Store }> {
  const mock = await startMockS3()
  const location = bucketLocation({ kind: 's3', bucket: 'bucket', prefix: '' }, mock.env)
  const times = { idleMs: 60_000, totalMs: 60_000, backoffMs: 0, ...timing }
  return {
    ...mock,
    store: new S3Store('s3://bucket', location, credentials ?? (await openCredentials(mock.env)), times),
  }
}

async function expectFailure(call: Promise<unknown>, code: string, message: RegExp): Promise<void> {
  const error = await call.catch((error: unknown) => error)
  expect(error).toMatchObject({ code, message: expect.stringMatching(message) })
  expect(inspect(error, { depth: null })).not.toContain('hidden')
}

test.for<[string, Answer, RegExp]>([
  ['a wrong access key', s3Error(403, 'InvalidAccessKeyId', ECHO), /check AWS_ACCESS_KEY_ID/],
  ['a wrong secret', s3Error(403, 'SignatureDoesNotMatch', ECHO), /check AWS_SECRET_ACCESS_KEY/],
  ['an expired token', s3Error(400, 'ExpiredToken', ECHO), /renew AWS_SESSION_TOKEN/],
  ['a missing permission', s3Error(403, 'AccessDenied'), /allow the keys s3:/],
  ['a missing bucket', s3Error(404, 'NoSuchBucket'), /bucket does not exist/],
  ['a region in a header', s3Error(301, 'PermanentRedirect', '', { 'x-amz-bucket-region': 'eu-1' }), /REGION=eu-1/],
  ['a region in a body', s3Error(400, 'AuthorizationHeaderMalformed', '<Region>eu-2</Region>'), /REGION=eu-2/],
  ['a skewed clock', s3Error(403, 'RequestTimeTooSkewed', '', { date: new Date(0).toUTCString() }), /minutes ahead/],
  ['an unknown code', s3Error(400, 'Unusual', ECHO), /HTTP 400 Unusual/],
  ['a token as the code', s3Error(400, 'hiddenToken'), /HTTP 400\)/],
  ['a redirect', response => response.writeHead(307, { location: '/bucket/other' }).end(), /redirects/],
  ['a web page', response => response.end('<html>hiddenToken</html>'), /not answer like S3/],
  ["a web server's 404", response => response.writeHead(404).end('Not found'), /not answer like S3/],
  ['another protocol', response => response.socket!.end('hiddenToken\r\n'), /not answer like S3/],
])('every call is refused after one request: %s', async ([, answer, message]) => {
  const { store, script, requests } = await start()
  script.push(answer, answer, answer, answer)
  const calls = [store.put('1', BODY, NEVER), store.get('1', NEVER), store.delete('1', NEVER), namesIn(store)]
  await Promise.all(calls.map(call => expectFailure(call, 'STORE_REFUSED', message)))
  expect(requests).toHaveLength(4)
})

test.for<[string, Answer]>([
  ['429', response => response.writeHead(429).end()],
  ['500', s3Error(500, 'InternalError', ECHO)],
  ['503', s3Error(503, 'SlowDown')],
  ['RequestTimeout', s3Error(400, 'RequestTimeout')],
  ['a closed connection', response => response.destroy()],
  [
    'a cut-off body',
    response => response.writeHead(200, { etag: 'x', 'content-length': 9 }).write('bo', () => response.destroy()),
  ],
])('%s is retried with the same bytes, but not indefinitely', async ([, answer]) => {
  const { store, script, requests } = await start()
  script.push(answer, answer)
  await store.put('1', BODY, NEVER)
  expect(requests.map(({ body }) => body)).toEqual([BODY, BODY, BODY])
  script.push(answer)
  expect(await store.get('1', NEVER)).toEqual(BODY)
  script.push(...Array<Answer>(5).fill(answer))
  await expectFailure(store.get('1', NEVER), 'STORE_UNAVAILABLE', /^s3:\/\/bucket: cannot read 1: /)
})

test.for([{ idleMs: 20 }, { totalMs: 20 }])('a silent store is unavailable after %j', async timing => {
  const { store, script } = await start(timing)
  script.push(...Array<Answer>(5).fill(() => {}))
  await expectFailure(store.get('1', NEVER), 'STORE_UNAVAILABLE', /ETIMEDOUT/)
})

test('an endpoint without TLS is named as such', async () => {
  const { env } = await startMockS3()
  const store = await openStore('s3://bucket', {
    ...env,
    AWS_ENDPOINT_URL: env.AWS_ENDPOINT_URL!.replace('http', 'https'),
  })
  await expectFailure(store.get('1', NEVER), 'STORE_REFUSED', /does not use TLS/)
})

test('a call is cancelled while it waits for an answer or for its next attempt', async () => {
  for (const answer of [() => {}, s3Error(503, 'SlowDown')]) {
    const { store, script, requests } = await start({ backoffMs: 3_600_000 })
    script.push(answer)
    const controller = new AbortController()
    const reading = store.get('1', controller.signal).catch((error: unknown) => error)
    await expect.poll(() => requests.length).toBe(1)
    controller.abort('stop')
    expect(await reading).toBe('stop')
  }
})

test('a large write learns why it is refused before it sends its body', async () => {
  const { store, server } = await start()
  server.on('checkContinue', (_, response) => s3Error(403, 'InvalidAccessKeyId')(response))
  await expectFailure(store.put('1', randomBytes(16 << 20), NEVER), 'STORE_REFUSED', /access key is unknown/)
})

test('a large write proceeds if the store never sends 100 Continue', { tags: ['slow'] }, async () => {
  const { store, server } = await start()
  server.on('checkContinue', (request, response) => server.emit('request', request, response))
  await store.put('1', randomBytes(1 << 20), NEVER)
  expect(await namesIn(store)).toEqual(['1'])
})

test.for([
  '<ListBucketResult><IsTruncated>false</IsTruncated><Contents>',
  '<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>',
  '<ListBucketResult><Contents><Key>1</Key></Contents></ListBucketResult>',
  '<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>same</NextContinuationToken></ListBucketResult>',
])('an incomplete listing fails: %s', async page => {
  const { store, script } = await start()
  script.push(...Array<Answer>(6).fill(response => response.end(page)))
  await expectFailure(namesIn(store), 'STORE_UNAVAILABLE', /listing is incomplete/)
})

test('provided keys that the store rejects are renewed once, and sign the checksum', async () => {
  let count = 0
  const provide = async () => ({ accessKeyId: 'id', secretAccessKey: 'hiddenKey', sessionToken: `hidden${++count}` })
  const { store, script, requests } = await start(
    {},
    await openCredentials({}, async () => ({ defaultProvider: () => provide })),
  )
  const expired = s3Error(400, 'ExpiredToken')
  script.push(expired)
  await store.put('1', BODY, NEVER)
  expect(requests.map(({ headers }) => headers['x-amz-security-token'])).toEqual(['hidden1', 'hidden2'])
  expect(requests[0]!.headers.authorization).toMatch(/us-east-1\/s3\/aws4_request, SignedHeaders=content-md5;host;/)
  script.push(expired, expired)
  await expectFailure(store.get('1', NEVER), 'STORE_REFUSED', /expired/)
})
