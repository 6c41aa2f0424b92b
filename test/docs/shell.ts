/** Runs commands of the manual in bash, with this machine's own home folder and package registries. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect } from 'vitest'
import { userEnvironment } from '../end-to-end/base/registry.ts'
import { isAlive } from '../end-to-end/base/testkit.ts'

export class Shell {
  output = ''
  readonly #pid: number
  readonly #closed: Promise<unknown[]>

  constructor(cwd: string, commands: string) {
    const env = { ...userEnvironment(), NO_COLOR: '1', npm_config_prefer_offline: 'true', npm_config_audit: 'false' }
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

  /** Waits for each of these lines, in which `…` matches any text. */
  async printed(lines: string): Promise<void> {
    for (const line of lines.trim().split('\n')) {
      const literal = line.trim().replace(/[$()*+.?[\\\]^{|}]/g, '\\$&')
      await expect.poll(() => this.output).toMatch(new RegExp(`^ *${literal.replaceAll('…', '.*')}$`, 'm'))
    }
  }
}
