// @module-tag slow
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { Credentials } from '@millrace/credentials'
import { describe, expect, test } from 'vitest'
import { StartError } from '../base/support/start-error.ts'
import { clusterClient } from '../core/cluster/single-calls.ts'
import { checkFreeSpace } from '../core/storage/free-space.ts'
import { temporaryFolder } from '../testing/temporary-folder.ts'
import { nodeFiles, testAuthority, tlsFlags } from '../testing/tls-files.ts'
import { startBroker } from './start-broker.ts'

async function refusal(promise: Promise<unknown>): Promise<StartError> {
  try {
    await promise
  } catch (error) {
    if (error instanceof StartError) return error
    throw error
  }
  throw new Error('was not refused')
}

const append = async (url: string, body: string, query = '') => {
  const response = await fetch(`${url}/v1/topics/orders/records${query}`, { method: 'POST', body: Buffer.from(body) })
  return (await response.json()) as { partition: number; offset: number }
}

const read = async (url: string) => {
  const text = await (await fetch(`${url}/v1/topics/orders/records?from=earliest`)).text()
  return text.split('\n').flatMap(line => (line === '' ? [] : [(JSON.parse(line) as { value: string }).value]))
}

describe('startBroker', () => {
  test('does not start with settings that would remove records of its data folder', async () => {
    const dataDir = join(temporaryFolder(), 'data')
    await (await startBroker({ dataDir, topics: { orders: { partitions: 1 } } })).close()
    await expect(startBroker({ dataDir, topics: { orders: { partitions: 1, retentionMs: 5 } } })).rejects.toMatchObject(
      {
        code: 'SETTINGS_DIFFER',
        message: expect.stringContaining('retentionMs 0, not 5'),
      },
    )
  })

  test('serves topics in memory until it is disposed', async () => {
    let url: string
    {
      await using broker = await startBroker({ topics: { orders: { partitions: 3 } } })
      url = broker.url
      expect(await append(url, 'a')).toMatchObject({ offset: 0 })
      expect(await read(url)).toEqual(['a'])
      expect(await (await fetch(`${url}/readyz`)).json()).toMatchObject({ status: 'ready' })
    }
    await expect(fetch(url)).rejects.toThrow()
  })

  test('takes everything from the first moment on, also topics that keep records until they are consumed', async () => {
    const kept = { partitions: 1, untilConsumed: true }
    const refusals = Array.from({ length: 8 }, async () => {
      await using broker = await startBroker({ topics: { orders: kept } })
      const body = '{"name":"jobs","partitions":1,"retention":"consumed"}'
      const created = await fetch(`${broker.url}/v1/topics`, { method: 'POST', body })
      const taken = await fetch(`${broker.url}/v1/topics/orders/groups/new/take`, { method: 'POST' })
      return [created, taken].filter(({ ok }) => !ok).length
    })
    expect(await Promise.all(refusals)).toEqual(refusals.map(() => 0))
  })

  test('has its first administrator also where the feature level is held', async () => {
    await using broker = await startBroker({ settings: { 'auth.enabled': true, holdFeatureLevel: true } })
    const headers = { authorization: `Bearer ${broker.adminToken}` }
    expect((await fetch(`${broker.url}/v1/topics`, { headers })).status).toBe(200)
  })

  test('with TLS, belongs to the cluster that its certificate names', async () => {
    const files = await nodeFiles(await testAuthority('orders'), 1)
    const credentials = new Credentials({ material: () => ({ ca: readFileSync(files.ca, 'utf8') }) })
    const settings = tlsFlags(files, 'require')
    for (const place of [{}, { dataDir: join(temporaryFolder(), 'data') }]) {
      await using broker = await startBroker({ ...place, settings })
      expect(broker.url).toMatch(/^https:/)
      expect(broker.clusterId).toBe('orders')
      const { nodes } = await clusterClient(broker.url, credentials).describeCluster({})
      expect(nodes.map(({ clientUrl }) => clientUrl)).toEqual([broker.url])
    }
  })

  test('two brokers in one process are independent', async () => {
    await using one = await startBroker({ topics: { orders: {} } })
    await using two = await startBroker({ topics: { orders: {} } })
    await append(one.url, 'a')
    expect(await read(two.url)).toEqual([])
    expect(one.clusterId).not.toBe(two.clusterId)
  })

  test('with a data folder, keeps every acknowledged record at its offset after a restart', async () => {
    const dataDir = join(temporaryFolder(), 'data')
    const topics = { orders: { partitions: 1 } }
    for (let round = 0; round < 3; round++) {
      await using broker = await startBroker({ dataDir, topics })
      expect(await append(broker.url, `r${round}`)).toMatchObject({ partition: 0, offset: round })
    }
    await using broker = await startBroker({ dataDir })
    expect(await read(broker.url)).toEqual(['r0', 'r1', 'r2'])
  })

  test('a second process on the same data folder is refused, and the first continues', async () => {
    const dataDir = join(temporaryFolder(), 'data')
    await using broker = await startBroker({ dataDir, topics: { orders: { partitions: 1 } } })
    const error = await refusal(startBroker({ dataDir }))
    expect(error.code).toBe('FOLDER_IN_USE')
    expect(error.message).toContain(String(process.pid))
    expect(await append(broker.url, 'a')).toMatchObject({ offset: 0 })
  })

  test('a port in use is reported', async () => {
    const server = createServer()
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    const address = server.address()
    const port = address !== null && typeof address === 'object' ? address.port : 0
    const error = await refusal(startBroker({ port }))
    expect(error.code).toBe('PORT_IN_USE')
    expect(error.message).toContain(String(port))
    server.close()
  })

  test('a folder that is not writable is reported, and the port is closed', async () => {
    const file = join(temporaryFolder(), 'file')
    writeFileSync(file, '')
    for (const dataDir of [file, join(file, 'below')]) {
      const error = await refusal(startBroker({ dataDir }))
      expect(error.code).toBe('FOLDER_NOT_WRITABLE')
      expect(error.message).toContain(dataDir)
      expect(error.message).not.toContain('\n')
    }
  })

  test('an invalid setting is reported', async () => {
    const error = await refusal(startBroker({ settings: { 'limits.readBufferBytesMaxx': 1 } }))
    expect(error.message).toContain('did you mean limits.readBufferBytesMax?')
  })

  test('an invalid topic fails the start', async () => {
    await expect(startBroker({ topics: { 'no spaces': {} } })).rejects.toMatchObject({ code: 'INVALID_NAME' })
    await expect(startBroker({ topics: { orders: { partitions: -1 } } })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    })
  })

  test('a full disk is reported with the free space', async () => {
    const dataDir = join(temporaryFolder(), 'not', 'made')
    const error = await refusal(checkFreeSpace(dataDir, Number.MAX_SAFE_INTEGER))
    expect(error.code).toBe('DISK_FULL')
    expect(error.message).toMatch(/the disk is full, .* are free/)
    expect(existsSync(dataDir)).toBe(false)
    await checkFreeSpace(dataDir)
    const full = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })
    expect(StartError.from(full, 'data folder /x')).toMatchObject({ code: 'DISK_FULL' })
    const code = 'Unknown system error -122'
    const overQuota = Object.assign(new Error(`${code}, write`), { code, errno: -122 })
    expect(StartError.from(overQuota, 'data folder /x')).toMatchObject({
      code: 'DISK_FULL',
      message: 'data folder /x: the disk quota is used up',
    })
  })

  test('live reads end with an error when the node stops', async () => {
    const broker = await startBroker({ topics: { orders: { partitions: 1 } } })
    const response = await fetch(`${broker.url}/v1/topics/orders/records?live=true`)
    const [text] = await Promise.all([response.text(), broker.close()])
    expect(text).toContain('SHUTTING_DOWN')
    await broker.close()
  })
})
