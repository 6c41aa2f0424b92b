import pino from 'pino'
import { expect, onTestFinished, test, vi } from 'vitest'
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

test('logs one line a minute if a full disk fails all Raft groups', () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0)
  onTestFinished(() => now.mockRestore())
  const groups: number[] = []
  const report = raftLog(pino({ level: 'info' }, { write: line => groups.push(JSON.parse(line).group) }))
  const fail = (group: number, reason: string): void =>
    report({ level: 'warn', group, message: `checkpoint failed: state of group ${group}: ${reason}` })
  for (const group of [1, 2, 3]) fail(group, 'no space left on the disk')
  fail(4, 'EDQUOT: disk quota exceeded, write')
  fail(5, 'EIO: i/o error, write')
  now.mockReturnValue(60_000)
  for (const group of [6, 7]) fail(group, 'ENOSPC: no space left on device, write')
  expect(groups).toEqual([1, 5, 6])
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
