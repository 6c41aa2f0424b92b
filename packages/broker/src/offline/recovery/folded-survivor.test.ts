// @module-tag slow
/** A survivor whose records have left the log for kept files. */
import { globSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { keyHash, partitionOf } from '@millrace/record'
import { expect, onTestFinished, test } from 'vitest'
import { durableCluster } from '../../testing/durable-cluster.ts'
import { purgeKey } from '../../testing/purge-key.ts'
import { recoverNode } from './recover-node.ts'

const namesIn = (partition: number) =>
  [...'abcdefgh'].filter(name => partitionOf(keyHash(Buffer.from(name)), 2) === partition)

test('a recovery counts the kept records, finds forks among them, and reports lost files', async () => {
  const cluster = await durableCluster(1)
  onTestFinished(() => cluster.close())
  const { url } = await cluster.start(1)
  const [[source = ''], [fork = '', erased = '']] = [namesIn(0), namesIn(1)]
  await fetch(`${url}/v1/topics`, { method: 'POST', body: '{"name":"chats","partitions":2,"keys":true}' })
  await fetch(`${url}/v1/streams/chats/${source}`, { method: 'PUT', body: 'hello' })
  await fetch(`${url}/v1/streams/chats/${fork}`, { method: 'PUT', headers: { 'stream-forked-from': source } })
  await fetch(`${url}/v1/topics/chats/records?key=${erased}`, { method: 'POST', body: 'secret' })
  await purgeKey(url, 'chats', erased)
  await cluster.close()
  const config = cluster.configs[0]!
  const examineWithout = (pattern: string, acceptDataLoss = false) => {
    for (const path of globSync(join(config.dataDir, pattern))) rmSync(path, { recursive: true })
    return recoverNode(config, { acceptDataLoss })
  }

  const { groups, lostForks } = await examineWithout('log/groups/1', true)
  expect(groups[2]).toMatchObject({ firstOffset: 0, kept: { endOffset: 3, records: 2, damaged: [] } })
  expect(lostForks).toEqual([{ topic: 'chats', stream: fork, source }])
  for (const pattern of ['kept/2/*.kept', 'kept'])
    expect((await examineWithout(pattern)).groups[2]).toMatchObject({ kept: { records: 0, damaged: [[0, 2]] } })
})
