// @module-tag slow
// Programs that compute for long, and programs that end.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type ClientOptions, connect, text } from '../index.ts'
import { type ClusterThread, startClusterThread } from '../testing/cluster-thread.ts'

let cluster: ClusterThread

beforeAll(async () => {
  cluster = await startClusterThread({ single: 1 })
})
afterAll(async () => {
  await cluster[Symbol.asyncDispose]()
})

describe('a program that computes for longer than its time limits gets the answers that have arrived', () => {
  async function whileComputing<T>(call: Promise<T>): Promise<T> {
    // The call leaves before that.
    await new Promise(resolve => setImmediate(resolve))
    for (const end = performance.now() + 1_500; performance.now() < end; );
    return await call
  }

  async function opened(options: ClientOptions) {
    const client = connect(cluster.urls, options)
    await client.topics.list()
    const topic = client.topic('single', { value: text })
    await topic.append({ value: 'first' })
    return Object.assign(topic, { client, [Symbol.asyncDispose]: () => client.close() })
  }

  test('of appends', async () => {
    await using topic = await opened({ appendTimeoutMs: 500 })
    expect(await whileComputing(topic.append({ value: 'x' }))).toMatchObject({ partition: 0 })
  })

  test('of other calls', async () => {
    await using topic = await opened({ attemptTimeoutMs: 500 })
    expect(await whileComputing(topic.client.topics.list())).toHaveLength(1)
  })
})

describe('a program ends when nothing is left to do, without close()', () => {
  const run = promisify(execFile)

  async function output(script: string): Promise<string> {
    const index = fileURLToPath(new URL('../index.ts', import.meta.url))
    const code = `import { connect, text } from ${JSON.stringify(index)}
      const topic = connect(${JSON.stringify(cluster.urls)}).topic('single', { value: text })
      ${script}`
    const options = ['--conditions=millrace-source', '--disable-warning=ExperimentalWarning', '--input-type=module']
    return (await run(process.execPath, [...options, '--eval', code])).stdout
  }

  test('after an append, which is waited for', async () => {
    expect(await output('void topic.append({ value: "x" }).then(() => console.log("stored"))')).toBe('stored\n')
  })

  test('after a read to the end', async () => {
    const script = `await topic.append({ value: 'x' })
      for await (const batch of topic.read({ from: 'earliest' })) console.log(batch.partition)`
    expect(await output(script)).toMatch(/^0\n/)
  })
})
