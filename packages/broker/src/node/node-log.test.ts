import pino from 'pino'
import { expect, test } from 'vitest'
import { nodeLog, raftLog } from './node-log.ts'

test('logs a role change once, even if it is reported several times', () => {
  const lines: { level: number; group?: number; msg: string }[] = []
  const report = raftLog(pino({ level: 'info' }, { write: line => lines.push(JSON.parse(line)) }))
  const leads = { level: 'info', group: 3, message: 'leader in term 2' } as const
  report({ ...leads, details: { leading: false } })
  report({ ...leads, details: { leading: true } })
  report({ ...leads, group: 4 })
  report({ ...leads, message: 'follower in term 3' })
  report({ ...leads, message: 'leader in term 4' })
  report({ level: 'warn', message: 'node 2 is gone' })
  report({ level: 'warn', message: 'node 2 is gone' })
  expect(lines.map(({ group, msg }) => [group, msg])).toEqual([
    [3, 'leader in term 2'],
    [4, 'leader in term 2'],
    [3, 'follower in term 3'],
    [3, 'leader in term 4'],
    [undefined, 'node 2 is gone'],
    [undefined, 'node 2 is gone'],
  ])
})

test('a line about another node names both nodes, without duplicate keys', () => {
  const lines: string[] = []
  const report = raftLog(nodeLog('info', 1, { write: line => void lines.push(line) }))
  report({ level: 'info', message: 'connected to node 2', details: { node: 2, address: 'b:7080' } })
  const keys = [...lines[0]!.matchAll(/"(\w+)":/g)].map(([, key]) => key)
  expect(keys).toEqual(['level', 'time', 'node', 'peer', 'address', 'msg'])
  expect(JSON.parse(lines[0]!)).toMatchObject({ node: 1, peer: 2 })
})

test('escapes the line separators of Unicode', () => {
  const lines: string[] = []
  nodeLog('info', 1, { write: line => lines.push(line) }).info({ key: 'a\u2028b' })
  expect(lines).toEqual([expect.stringContaining('"a\\u2028b"')])
})
