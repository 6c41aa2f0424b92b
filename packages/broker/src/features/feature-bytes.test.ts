import pino from 'pino'
import { expect, test } from 'vitest'
import { startBroker } from '../node/start-broker.ts'

async function reportsAt(level: string): Promise<readonly unknown[]> {
  const lines: string[] = []
  const broker = await startBroker({ log: pino({ level }, { write: line => void lines.push(line) }) })
  await broker.close()
  return lines.filter(line => line.includes('bytes held by features')).map(line => JSON.parse(line))
}

test('a node logs the bytes of its features at the level debug', async () => {
  expect(await reportsAt('debug')).toMatchObject([
    {
      memoryBytes: { outboxes: 0, readers: 0 },
      logBytes: { 'schedules.scheduledRecords': 0 },
    },
  ])
  expect(await reportsAt('info')).toEqual([])
})
