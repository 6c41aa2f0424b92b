/** The service in examples/orders, as its README runs it. */
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { startCluster } from '../base/testkit.ts'

const ROOT = join(import.meta.dirname, '../../..')
const README = readFileSync(join(ROOT, 'examples/orders/README.md'), 'utf8')
const COMMANDS = Array.from(README.matchAll(/^node (.*)$/gm), ([, args]) => args!)

it('decides on orders, lets one of two rivals win, and projects each event once', async () => {
  await using cluster = await startCluster({ nodes: 1 })
  const folder = mkdtempSync(join(tmpdir(), 'millrace-orders-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const env = { ...process.env, ...cluster.programEnv, ORDERS_DB: join(folder, 'orders.db') }
  const node = async (args: string) =>
    (await promisify(execFile)(process.execPath, args.split(' '), { cwd: ROOT, env })).stdout
  const order = (args: string) => node(COMMANDS[0]!.replace(/place .*/, args))

  const printed = []
  for (const args of COMMANDS) printed.push(await node(args))
  const paid = 'o-1: placed, paid, invoiced\n'
  expect(printed).toEqual(['o-1: placed\n', paid, paid, 'ann: 1200 cents\n'])

  await order('place o-2 ann 30')
  const rivals = await Promise.allSettled([order('pay o-2'), order('pay o-2')])
  expect(rivals.filter(({ status }) => status === 'rejected')).toMatchObject([
    { reason: { code: 1, stderr: 'o-2: the order is invoiced\n', stdout: 'o-2: placed, paid, invoiced\n' } },
  ])
  expect(await node(COMMANDS.at(-1)!)).toBe('ann: 1230 cents\n')
})
