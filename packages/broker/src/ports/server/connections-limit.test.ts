import { createServer } from 'node:net'
import { pino } from 'pino'
import { expect, test, vi } from 'vitest'
import { connectionsLimit } from './connections-limit.ts'
import { bind } from './http-listener.ts'

test.each([
  [4_096, 1_048_576, 4_096, 'info'],
  [4_096, Number.POSITIVE_INFINITY, 4_096, 'info'],
  [4_096, 1_024, 512, 'warn'],
  [100, 256, 100, 'info'],
])('%i configured connections and %i open files allow %i, which is logged', (configured, filesMax, expected, level) => {
  const lines: { readonly level: number; readonly msg: string }[] = []
  const log = pino({}, { write: line => void lines.push(JSON.parse(line)) })
  expect(connectionsLimit(configured, log, filesMax)).toBe(expected)
  expect(lines).toEqual([
    expect.objectContaining({
      level: pino.levels.values[level],
      connectionsMax: expected,
      msg: expect.stringContaining(`accepts up to ${expected} connections`),
    }),
  ])
})

test('a listener goes on after a connection that could not be accepted, and logs one line', async () => {
  const server = createServer()
  const warn = vi.fn()
  await bind(server, 'client', { host: '127.0.0.1', port: 0 }, { warn })
  const error = Object.assign(new Error('accept EMFILE'), { code: 'EMFILE', syscall: 'accept' })
  server.emit('error', error)
  server.emit('error', error)
  expect(server.listening).toBe(true)
  expect(warn.mock.calls).toEqual([[{ reason: 'accept EMFILE' }, 'a connection could not be accepted']])
  await new Promise(resolve => server.close(resolve))
})
