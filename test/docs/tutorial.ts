/**
 * Follows docs/tutorial.md as its reader does. The title of each block says what it is: a file to save, commands for a
 * terminal, or lines that this terminal prints, in any order.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { isAlive } from '../end-to-end/testkit.ts'

const PAGE = readFileSync(join(import.meta.dirname, '../../docs/tutorial.md'), 'utf8')
const [SETUP, ...STEPS] = Array.from(
  PAGE.matchAll(/^```(\w+)(?: title="([^"]+)")?\n(.*?)^```$/gms),
  ([, language = '', title = '', text = '']) => ({ language, title, text }),
)
/** The commands of the other terminals run until Ctrl-C. */
const ENDING_TERMINAL = 'terminal 2'

class Shell {
  output = ''
  readonly #pid: number
  readonly #closed: Promise<unknown[]>

  constructor(cwd: string, commands: string) {
    // The settings of the test runner are not the reader's.
    const { NODE_OPTIONS, npm_config_user_agent, npm_command, FORCE_COLOR, ...inherited } = process.env
    const env = { ...inherited, NO_COLOR: '1', npm_config_prefer_offline: 'true', npm_config_audit: 'false' }
    const shell = spawn('bash', ['--norc', '-ec', `exec 2>&1\n${commands}`], { cwd, env, detached: true })
    shell.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.output += text
    })
    this.#pid = shell.pid!
    this.#closed = once(shell, 'close')
  }

  async succeeded(): Promise<void> {
    expect((await this.#closed)[0], this.output).toBe(0)
  }

  /** Signals the whole process group, as a terminal does, and waits for its end. */
  async signal(name: NodeJS.Signals): Promise<void> {
    if (isAlive(this.#pid)) process.kill(-this.#pid, name)
    await this.#closed
  }

  async printed(lines: string): Promise<void> {
    for (const line of lines.trim().split('\n')) {
      const literal = line.trim().replace(/[$()*+.?[\\\]^{|}]/g, '\\$&')
      await expect.poll(() => this.output).toMatch(new RegExp(`^ *${literal.replaceAll('…', '.*')}$`, 'm'))
    }
  }
}

/**
 * @param folder has the packed package in `millrace`
 * @returns the folder of the project
 */
export async function createProject(folder: string): Promise<string> {
  await new Shell(folder, SETUP!.text).succeeded()
  return join(folder, 'shop')
}

/** @param port replaces the default port of `millrace dev` */
export async function followTutorial(project: string, port: number): Promise<void> {
  const terminals = new Map<string, Shell>()
  const interrupt = async (name: string): Promise<void> => {
    await terminals.get(name)?.signal('SIGINT')
    await terminals.get(name)?.succeeded()
  }
  onTestFinished(async () => {
    for (const shell of terminals.values()) await shell.signal('SIGKILL')
  })
  for (const { language, title, text: shown } of STEPS) {
    const text = shown.replaceAll(':7070', `:${port}`).replace('millrace dev', `millrace dev --port ${port}`)
    const [terminal = '', afterCtrlC] = title.split(', ')
    if (language === 'ts') writeFileSync(join(project, title), text)
    else if (language === 'sh') {
      await interrupt(terminal)
      const shell = new Shell(project, `export MILLRACE_URL=http://127.0.0.1:${port}\n${text}`)
      terminals.set(terminal, shell)
      if (terminal === ENDING_TERMINAL) await shell.succeeded()
    } else {
      if (afterCtrlC !== undefined) await interrupt(terminal)
      await terminals.get(terminal)!.printed(text)
    }
  }
  await terminals.get('terminal 1')!.signal('SIGINT')
}
