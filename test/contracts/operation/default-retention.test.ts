// @module-tag slow
/** The command's handling of a seven-day limit from below feature level 23, where it was the default. */
import { PassThrough } from 'node:stream'
import { startBroker } from '@millrace/broker'
import { connect } from '@millrace/client'
import { expect, onTestFinished, test } from 'vitest'
import { startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'
import { runProgram } from '../../../packages/cli/src/program.ts'
import { streamTerminal } from '../../../packages/cli/src/terminal/terminal.ts'

const WEEK_MS = 604_800_000

async function millrace(url: string, ...args: readonly string[]): Promise<string> {
  let output = ''
  const stream = new PassThrough().on('data', (chunk: Buffer) => {
    output += chunk
  })
  const terminal = streamTerminal(stream as unknown as NodeJS.WriteStream, stream)
  await runProgram([...args, '--url', url], terminal)
  await terminal.flush()
  return output
}

/** Starts a cluster at level 22, whose topics `a` and `b` have a limit of seven days, and `daily` one of a day. */
async function startOldCluster(): Promise<{ readonly url: string; upgrade(): Promise<void> }> {
  let knownLevel = 22
  const nodes = await startMemoryNodes(2, {}, { knownLevel: () => knownLevel })
  onTestFinished(async () => void (await Promise.all(nodes.map(node => node.close()))))
  const reachLevel = (): Promise<void> =>
    expect
      .poll(() => nodes.map(node => node.topics.featureLevel), { timeout: 20_000 })
      .toEqual([knownLevel, knownLevel])
  await reachLevel()
  const { url } = nodes[0]!
  for (const name of ['a', 'b']) await millrace(url, 'topics', 'create', name, '--retention', '7d')
  await millrace(url, 'topics', 'create', 'daily', '--retention', '1d')
  const upgrade = (): Promise<void> => {
    knownLevel = 23
    return reachLevel()
  }
  return { url, upgrade }
}

test('cluster status names the topics until somebody chooses a limit, or none', async () => {
  const { url, upgrade } = await startOldCluster()
  const status = (): Promise<string> => millrace(url, 'cluster', 'status')
  expect(await status()).toMatch(/^a, b: the age limit of 7d .* ends with the upgrade/m)
  await upgrade()
  expect(await status()).toMatch(/^a, b: the age limit of 7d .* has ended/m)
  expect(await millrace(url, 'topics', 'describe', 'a')).toContain('no limit of age')
  await using client = connect(url)
  const { topic } = await client.topics.ensure('a', { retentionMs: WEEK_MS })
  expect(topic.config.retentionMs).toBe(WEEK_MS)
  expect(await status()).toMatch(/^b: .*millrace topics alter b --retention 0$/m)
  await millrace(url, 'topics', 'alter', 'b', '--retention', '0')
  expect(await status()).not.toContain('the age limit')
})

test('a copy inherits only a limit that somebody has chosen', async () => {
  const { url, upgrade } = await startOldCluster()
  await using target = await startBroker()
  await using client = connect(target)
  const copiedLimit = async (name: string): Promise<number | undefined> => {
    await millrace(url, 'topics', 'copy', name, '--to-url', target.url)
    return (await client.topics.describe(name)).config.retentionMs
  }
  expect([await copiedLimit('a'), await copiedLimit('daily')]).toEqual([0, 86_400_000])
  await upgrade()
  await millrace(url, 'topics', 'alter', 'b', '--retention', '7d')
  expect(await copiedLimit('b')).toBe(WEEK_MS)
})
