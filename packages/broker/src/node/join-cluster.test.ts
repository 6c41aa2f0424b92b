import { pino } from 'pino'
import { expect, test } from 'vitest'
import { waitingReporter } from './join-cluster.ts'

test('a node that waits to be admitted logs the reason of each other node at once, and not again at each attempt', () => {
  const reasons: string[] = []
  const log = pino({}, { write: line => void reasons.push(JSON.parse(line).reason) })
  const report = waitingReporter({ log, notReady: () => undefined })
  for (const reason of ['down', 'down', 'refuses']) for (const url of ['a', 'b']) report(url, `${url} ${reason}`)
  expect(reasons).toEqual(['a down', 'b down', 'a refuses', 'b refuses'])
})
