import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  createTopic,
  type HttpOptions,
  ONE_LINE,
  runMillrace,
  startCluster,
  type TestCluster,
} from '../base/testkit.ts'

const MIB = 1_048_576
const RECORDS = '/v1/topics/sizes/records'

describe('limits and errors of a broker', () => {
  let cluster: TestCluster
  beforeAll(async () => {
    cluster = await startCluster()
    await createTopic(cluster, 'sizes')
  })
  afterAll(() => cluster?.[Symbol.asyncDispose]())

  interface ErrorBody {
    readonly error: { readonly code: string; readonly message: string }
  }

  async function refusal(target: string, options?: HttpOptions): Promise<ErrorBody['error'] & { status: number }> {
    const response = await cluster.fetch(target, options)
    const body = (await response.json()) as ErrorBody
    return { ...body.error, status: response.status }
  }

  it('records up to 1 MiB; a larger one is refused with the limit named', async () => {
    const value = Buffer.alloc(MIB, 'x')
    const stored = await cluster.fetch(`${RECORDS}?partition=0`, { method: 'POST', body: value })
    expect(stored.status).toBe(200)
    const read = await cluster.fetch(`${RECORDS}?from=earliest&partition=0`)
    expect((JSON.parse(await read.text()) as { value: string }).value).toBe(String(value))

    const tooLarge = await refusal(RECORDS, { method: 'POST', body: Buffer.alloc(MIB + 1, 'x') })
    expect(tooLarge).toMatchObject({ code: 'RECORD_TOO_LARGE', status: 413 })
    expect(tooLarge.message).toMatch(/1[,_]?048[,_]?576/)

    const command = await runMillrace(['append', 'sizes'], { env: cluster.env, input: Buffer.alloc(MIB + 1, 'x') })
    expect(command).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('1048576') })
  })

  it('an unknown topic: a typed error', async () => {
    for (const at of cluster.urls)
      expect(await refusal(`${at}/v1/topics/nothing/records?from=earliest`)).toMatchObject({
        code: 'UNKNOWN_TOPIC',
        status: 404,
      })
    const command = await runMillrace(['tail', 'nothing'], { env: cluster.env })
    expect(command).toMatchObject({ exitCode: 1, stderr: expect.stringMatching(ONE_LINE), stdout: '' })
    expect(command.stderr).toContain('nothing')
  })

  it('a bad offset: a typed error with the valid range', async () => {
    const beyond = await refusal(`${RECORDS}?from=999999&partition=0`)
    expect(beyond).toMatchObject({ code: 'OFFSET_OUT_OF_RANGE', status: 416 })
    expect(beyond.message).toMatch(/\b0\b.*\b\d+\b/)
    expect(await refusal(`${RECORDS}?from=-1&partition=0`)).toMatchObject({ code: 'INVALID_ARGUMENT', status: 400 })
    const command = await runMillrace(['tail', 'sizes', '--from', '999999', '--partition', '0'], { env: cluster.env })
    expect(command).toMatchObject({ exitCode: 1, stderr: expect.stringMatching(ONE_LINE), stdout: '' })
  })

  it('bad UTF-8 in a name: a typed error with the rule', async () => {
    for (const name of ['%ff%fe', 'a%20b', '%c3%28', 'a%2Fb']) {
      const refused = await refusal(`/v1/topics/${name}/records`, { method: 'POST', body: 'x' })
      expect(refused, name).toMatchObject({ code: 'INVALID_NAME', status: 400 })
      expect(refused.message.length, name).toBeGreaterThan(20)
    }
    expect(await runMillrace(['topics', 'create', 'a b'], { env: cluster.env })).toMatchObject({
      exitCode: 2,
      stderr: expect.stringMatching(ONE_LINE),
    })
  })
})
