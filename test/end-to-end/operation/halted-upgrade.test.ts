/**
 * A rolling upgrade. A partition that a defect of the earlier version has halted on all replicas comes back with this one,
 * and calls by key are refused until the last node is new.
 */
import { connect, text } from '@millrace/client'
import { expect, test } from 'vitest'
import { EarlierVersion, hasCommit } from '../base/earlier-version.ts'
import { configureCluster, temporaryFolder } from '../base/testkit.ts'
import { createOldTopic, expectKeysRefused, expectKeysWork } from './keys-in-upgrade.ts'

/** It halts where an id is used again after its window, while one with a longer window counts. */
const DEFECTIVE = '2b505683'
const IDS = 300

test.runIf(hasCommit(DEFECTIVE))(`all records are there after an upgrade from ${DEFECTIVE}`, async () => {
  using folder = temporaryFolder('halted')
  using earlier = new EarlierVersion(DEFECTIVE)
  const cluster = await configureCluster({ dir: folder.path, secure: false })
  await cluster.found()
  await using running = new AsyncDisposableStack()
  running.defer(() => cluster.crash())
  const nodes = cluster.layouts.map(({ configFile }) => running.use(earlier.serve(configFile)))
  const haltedOn = async (adminUrl: string) =>
    /^millrace_halted_replicas(?:\{.*\})? (\d+)$/m.exec(await (await fetch(`${adminUrl}/metrics`)).text())?.[1]
  const halted = () => Promise.all(cluster.layouts.map(({ adminUrl }) => haltedOn(adminUrl)))
  await expect.poll(halted).toEqual(['0', '0', '0'])

  const confirmed: string[] = []
  {
    await using client = connect(cluster.urls, { appendTimeoutMs: 10_000 })
    await createOldTopic(client)
    await client.topics.create('reports', { partitions: 1 })
    await client.topic('reports', { value: text, idWindowMs: 86_400_000 }).append({ id: 'year', value: 'year' })
    confirmed.push('year')
    const short = client.topic('reports', { value: text, idWindowMs: 1 })
    const appendUntilHalt = async (): Promise<void> => {
      for (let n = 0; n < 10 * IDS; n++) {
        await short.append({ id: `report-${n % IDS}`, value: String(n) })
        confirmed.push(String(n))
      }
    }
    await expect(appendUntilHalt()).rejects.toMatchObject({ outcome: 'unknown' })
  }
  await expect.poll(halted).toEqual(['1', '1', '1'])

  // One after the other, as in any upgrade.
  for (const [at, node] of nodes.entries()) {
    if (at > 0) await expectKeysRefused(cluster.urls)
    await node[Symbol.asyncDispose]()
    await cluster.nodes[at]!.start()
    await expect.poll(() => haltedOn(cluster.layouts[at]!.adminUrl)).toBe('0')
  }
  await cluster.ready()
  await using client = connect(cluster.urls)
  const reports = client.topic('reports', { value: text })
  await reports.append({ value: 'after' })
  const stored: string[] = []
  for await (const { records } of reports.read({ from: 'earliest' }))
    for (const { value } of records) stored.push(value)
  // The record at which it halted was committed.
  expect(stored).toEqual([...confirmed, String(confirmed.length - 1), 'after'])
  await expectKeysWork(client)
})
