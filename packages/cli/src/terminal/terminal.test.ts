import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, openSync } from 'node:fs'
import { PassThrough } from 'node:stream'
import { stripVTControlCharacters } from 'node:util'
import { describe, expect, it } from 'vitest'
import { tableLines } from './table.ts'
import { streamTerminal } from './terminal.ts'

function streams(isTTY: boolean): { stdout: NodeJS.WriteStream; stderr: PassThrough; text: () => string } {
  const stdout = Object.assign(new PassThrough(), { isTTY, columns: 40 })
  return {
    stdout: stdout as unknown as NodeJS.WriteStream,
    stderr: new PassThrough(),
    text: () => String(stdout.read() ?? ''),
  }
}

describe('terminal', () => {
  it('keeps the live line below what is printed', () => {
    const { stdout, stderr, text } = streams(true)
    const terminal = streamTerminal(stdout, stderr)
    terminal.live('live 1')
    terminal.print('a line')
    terminal.live('live 2')
    terminal.live('')
    expect(text()).toBe('live 1\r\x1b[2Ka line\nlive 1\r\x1b[2Klive 2\r\x1b[2K')
  })

  it('has neither live lines nor colours elsewhere', () => {
    const { stdout, stderr, text } = streams(false)
    const terminal = streamTerminal(stdout, stderr)
    terminal.live('live')
    terminal.print(terminal.paint('red', 'plain'))
    terminal.note('for people')
    expect(text()).toBe('plain\n')
    expect(String(stderr.read())).toBe('for people\n')
    expect(terminal.interactive).toBe(false)
  })

  it('shows control characters as text on a terminal, and leaves them in a pipe', async () => {
    const record = 'a\x1b[2J\x1b[31m\x07\rb\u009b\u202e\tü👩‍💻\r\n'
    const [shown, piped] = [streams(true), streams(false)]
    for (const { stdout, stderr } of [shown, piped]) await streamTerminal(stdout, stderr).write(Buffer.from(record))
    expect(shown.text()).toBe('a\\u001b[2J\\u001b[31m\\u0007\\u000db\\u009b\\u202e\tü👩‍💻\r\n')
    expect(piped.text()).toBe(record)
  })

  it('lets only its own styles through in lines, notes and the live line, and JSON stays valid', () => {
    const { stdout, text } = streams(true)
    const terminal = streamTerminal(stdout, stdout)
    for (const show of [terminal.print, terminal.note, terminal.live]) {
      show('\x1b[1m\x1b[31mname\x1b[39m\x1b[22m\x1b[8m\x1b]0;title')
      expect(text()).toContain('\x1b[1m\x1b[31mname\x1b[39m\x1b[22m\\u001b[8m\\u001b]0;title')
    }
    terminal.live('')
    text()
    terminal.print(JSON.stringify('\u009b2J'))
    expect(text()).toBe('"\\u009b2J"\n')
  })

  it('waits while the reader has no room', async () => {
    const { stdout, stderr, text } = streams(false)
    const terminal = streamTerminal(stdout, stderr)
    let written = false
    const write = terminal.write(Buffer.alloc(100_000)).then(() => {
      written = true
    })
    await new Promise(resolve => setImmediate(resolve))
    expect(written).toBe(false)
    text()
    await write
  })
})

describe('tableLines', () => {
  it('is as wide as its widest cell, not counting colours', () => {
    const lines = tableLines(
      [{ title: 'name' }, { title: 'n', align: 'right' }],
      [
        ['a', '1'],
        ['\x1b[31mlonger\x1b[39m', '100'],
      ],
    )
    expect(lines.map(stripVTControlCharacters)).toEqual(['NAME      N', 'a         1', 'longer  100'])
  })
})

it.runIf(existsSync('/dev/full'))('says in one line that the output could not be written', () => {
  const module = new URL('./terminal.ts', import.meta.url).href
  const program = `(await import(${JSON.stringify(module)})).processTerminal().print('a line')`
  const args = ['--conditions=millrace-source', '--input-type=module', '--eval', program]
  const stdio = ['ignore', openSync('/dev/full', 'w'), 'pipe'] as const
  const { status, stderr } = spawnSync(process.execPath, args, { stdio: [...stdio], encoding: 'utf8' })
  expect(stderr).toMatch(/^millrace: cannot write the output: ENOSPC.*\n$/)
  expect(status).toBe(1)
})

it.each([
  ['print', 'finished', "terminal.print('a line'); await terminal.flush(); await new Promise(setImmediate)"],
  ['write', 'OutputClosed', "await terminal.write('a record')"],
])('after its reader has left, a command that calls %s ends as %s', async (_, outcome, work) => {
  const module = new URL('./terminal.ts', import.meta.url).href
  const program = `
    const terminal = (await import(${JSON.stringify(module)})).processTerminal()
    for await (const _ of process.stdin);
    try { ${work}; terminal.note('finished') } catch (error) { terminal.note(error.name) }`
  const child = spawn(process.execPath, ['--conditions=millrace-source', '--input-type=module', '--eval', program])
  child.stdout.destroy().once('close', () => child.stdin.end())
  const [notes, [exitCode]] = await Promise.all([child.stderr.toArray(), once(child, 'exit')])
  expect([notes.join(''), exitCode]).toEqual([`${outcome}\n`, 0])
})
