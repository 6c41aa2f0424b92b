// @module-tag slow
/** Runs nights of fake suites in real processes, and interrupts them. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, truncateSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { type Night, tallyOf } from './night.ts'
import { NightFolder } from './night-folder.ts'

const PROGRAM = `
import { fakeList, fakeSeeds } from '${new URL('fake-suites.ts', import.meta.url)}'
import { runNight } from '${new URL('run-night.ts', import.meta.url)}'
const { items, hasSeeds, ...options } = JSON.parse(process.argv[1])
const suites = [fakeList('list', items), ...(hasSeeds ? [fakeSeeds('sim')] : [])]
process.exitCode = await runNight({ suites, ...options })
`
const WAIT = { timeout: 60_000 }

let path: string
beforeEach(() => {
  path = mkdtempSync(join(tmpdir(), 'millrace-night-'))
  return () => rmSync(path, { recursive: true })
})

interface Options {
  readonly items?: readonly string[]
  readonly commit?: string
  readonly budgetMs?: number
  readonly hasSeeds?: boolean
  readonly holds?: boolean
}

function startNight({ holds, ...options }: Options = {}) {
  const settings = JSON.stringify({ items: ['a', 'fails', 'waits', 'b'], commit: 'one', path, ...options })
  const env = { ...process.env, HOLD: holds ? '1' : '' }
  const child = spawn(process.execPath, ['--input-type=module', '-e', PROGRAM, settings], { env })
  const ended = Promise.all([once(child, 'exit'), text(child.stdout), text(child.stderr)]).then(
    ([[code], ...streams]) => ({ code, output: streams.join('') }),
  )
  onTestFinished(() => void child.kill('SIGKILL'))
  return { child, ended }
}

function logOf(suite: string): string {
  const file = join(path, 'logs', `${suite}.txt`)
  return existsSync(file) ? readFileSync(file, 'utf8') : ''
}

const savedNight = (): Night => new NightFolder(path).load() as Night

/** Waits until the item `waits` runs, and returns the ids of its processes. */
function heldProcesses(): Promise<string[]> {
  return vi.waitUntil(() => /holding (\d+) (\d+)/.exec(logOf('list'))?.slice(1), WAIT) as Promise<string[]>
}

/** A process that has ended remains a zombie in a container without an init process. */
function isRunning(pid: string): boolean {
  return /^[^Z]/.test(spawnSync('ps', ['-o', 'stat=', '-p', pid], { encoding: 'utf8' }).stdout?.trim() ?? '')
}

async function interruptNight(signal: NodeJS.Signals, options: Options = {}) {
  const { child, ended } = startNight({ ...options, holds: true })
  const pids = await heldProcesses()
  child.kill(signal)
  return { ...(await ended), pids }
}

test.for([
  ['SIGINT', 130],
  ['SIGTERM', 143],
  ['SIGKILL', null],
] as const)('after %s, no process is left and the night continues with its failure', async ([signal, exitCode]) => {
  const { code, pids } = await interruptNight(signal, { budgetMs: 3_600_000 })
  expect(code).toBe(exitCode)
  await expect.poll(() => pids.filter(isRunning)).toEqual([])
  const before = savedNight()
  expect(before.elapsedMs).toBeGreaterThan(0)

  const second = await startNight().ended
  expect(second.output).toContain('list: 4 of 4 items, 3 passed, 1 failed')
  expect(second.output).toMatch(/fails: FAILED\n {2}repeat: list fails\nThe night has ended .*\n3 passed, 1 failed\n$/)
  expect(second.code).toBe(1)
  expect(logOf('list').match(/^\w+(?=: )/gm)).toEqual(['a', 'fails', 'waits', 'b'])
  expect(savedNight()).toMatchObject({ firstSeed: before.firstSeed, budgetMs: 3_600_000 })
  expect(savedNight().elapsedMs).toBeGreaterThan(before.elapsedMs)
})

test('a simulation continues after its last seed, although its stretch was interrupted', async () => {
  for (const seeds of [2, 4]) {
    const { child, ended } = startNight({ items: [], hasSeeds: true })
    await vi.waitUntil(() => logOf('sim').match(/: ok/g)?.length === seeds, WAIT)
    child.kill('SIGINT')
    const { output } = await ended
    const { firstSeed } = savedNight()
    expect(output).toContain(`sim: ${seeds} seeds from ${firstSeed}, ${seeds} passed, 0 failed`)
    expect(output).toContain(`repeat: sim --seed ${firstSeed} --seeds ${seeds}`)
    expect(logOf('sim')).toMatch(new RegExp(`${firstSeed + seeds - 1}: ok\n$`))
  }
})

test('on another commit, a new night shows the old failures and begins with the remaining items', async () => {
  await interruptNight('SIGINT')
  const { firstSeed } = savedNight()
  const { output } = await startNight({ commit: 'two' }).ended
  expect(output).toContain('ran on commit one. Its 1 passed and 1 failed do not count here.\nfails: FAILED')
  expect(tallyOf(savedNight(), 'list').ended).toEqual(['waits', 'b', 'a', 'fails'])
  expect(savedNight().firstSeed).not.toBe(firstSeed)
})

test('a torn state is reported, and a new night begins', async () => {
  await interruptNight('SIGINT')
  truncateSync(join(path, 'state'), 100)
  const { code, output } = await startNight({ items: ['a'] }).ended
  expect(output).toMatch(/state is damaged.*\n1 passed, 0 failed\n$/s)
  expect(code).toBe(0)
})

test('the budget stops an item, which then has not passed', async () => {
  const { code, output } = await startNight({ items: ['waits', 'a'], budgetMs: 500, holds: true }).ended
  expect(output).toMatch(/list: 0 of 2 items.*The night has ended.*\n0 passed, 0 failed\n$/s)
  expect(code).toBe(1)
})

test('an item that crashes fails, and the next one still runs', async () => {
  const { output } = await startNight({ items: ['crashes', 'a'] }).ended
  expect(output).toMatch(/FAILED list: ended with exit code 3\n {2}repeat: list crashes.*\n1 passed, 1 failed\n$/s)
})

test('a second night in the same folder is refused', async () => {
  const { child, ended } = startNight({ holds: true })
  await heldProcesses()
  expect(await startNight().ended).toEqual({ code: 2, output: expect.stringContaining(`process ${child.pid} is`) })
  child.kill('SIGINT')
  await ended
})
