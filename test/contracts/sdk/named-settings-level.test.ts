/** Named settings while an upgrade is half done. */
import { connect, text } from '@millrace/client'
import { expect, onTestFinished, test } from 'vitest'
import { startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'

const DIFFER = { code: 'SETTINGS_DIFFER', message: expect.stringContaining('feature level 23') }

test('at level 22, equal settings succeed and different ones fail', async () => {
  const nodes = await startMemoryNodes(2, {}, { knownLevel: () => 22 })
  onTestFinished(async () => void (await Promise.all(nodes.map(node => node.close()))))
  await expect.poll(() => nodes.map(node => node.topics.featureLevel)).toEqual([22, 22])
  for (const { url } of nodes) {
    await using client = connect(url)
    const start = (attemptsMax: number) =>
      client
        .topic('jobs', { value: text })
        .consume({ group: 'g', attemptsMax })
        .run(() => undefined)
    await client.topics.ensure('jobs', { partitions: 1, retentionMs: 60_000 })
    await client.groups.ensure('jobs', 'g', { attemptsMax: 2 })
    await using equal = start(2)
    await equal.ready
    await expect(client.topics.ensure('jobs', { retentionMs: 0 })).rejects.toMatchObject(DIFFER)
    await expect(client.groups.ensure('jobs', 'g', { attemptsMax: 3 })).rejects.toMatchObject(DIFFER)
    await expect(start(3).finished).rejects.toMatchObject(DIFFER)
  }
})
