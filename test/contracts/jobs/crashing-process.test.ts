// @module-tag slow
/** A job that kills its process gets no job of another group parked. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { expect, test } from 'vitest'

/** Each queue has a client of its own. The video is still running when an image kills the process. */
const WORKER = `
import { connect, text } from '@millrace/client'

const consume = name => connect(process.argv[1]).topic(name, { value: text }).consume({ group: 'g' })
await new Promise(started => consume('videos').run(() => new Promise(started)))
consume('images').run(() => process.kill(process.pid, 'SIGKILL'))
`

test('a job on its last attempt is not parked by the crash of a new job in another group', async () => {
  await using broker = await startBroker({ topics: { videos: { partitions: 1 }, images: { partitions: 1 } } })
  await using client = connect(broker)
  await client.groups.ensure('videos', 'g', { deathsMax: 2 })
  await client.groups.ensure('images', 'g', { deathsMax: 1 })
  const video = await client.topic('videos', { value: text }).append({ value: 'healthy' })
  const images = client.topic('images', { value: text })
  const args = ['--conditions=millrace-source', '--input-type=module', '--eval', WORKER, broker.url]
  const partition = async (name: string) => (await client.groups.describe(name, 'g')).partitions[0]
  for (const crashes of [1, 2]) {
    await images.append({ value: 'broken' })
    await once(spawn(process.execPath, args, { cwd: import.meta.dirname, stdio: 'inherit' }), 'exit')
    await expect.poll(() => partition('images')).toMatchObject({ parked: crashes })
    await expect.poll(() => partition('videos')).toMatchObject({ handedOut: 0 })
  }
  expect(await client.groups.find('videos', 'g', video)).toMatchObject({ deaths: 2 })
  expect(await partition('videos')).toMatchObject({ parked: 0 })
})
