/** The terminal of somebody who follows a page. It has its own home folder, and keeps what its commands export. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { onTestFinished } from 'vitest'
import { isAlive, millrace, waitFor } from '../../end-to-end/base/testkit.ts'

const PRINT_MS_MAX = 120_000

export interface Running {
  /** Ends their standard input. */
  closeInput(): void
  /** Waits until they have printed this. @returns the match */
  printed(pattern: RegExp): Promise<string>
  /** @returns all that they have printed. @throws if one of them has failed */
  ended(): Promise<string>
}

export class Terminal {
  /** Where commands run. */
  readonly folder: string
  readonly #variables: string
  readonly #localise: (text: string) => string

  /**
   * @param folder which must not exist yet
   * @param localise puts the addresses of the test for those of the page, in commands and files
   */
  constructor(folder: string, localise: (text: string) => string) {
    this.folder = folder
    this.#variables = join(folder, '.variables')
    this.#localise = localise
    const bin = join(folder, '.bin')
    mkdirSync(bin, { recursive: true })
    const { file, args } = millrace()
    const words = [file, ...args].map(word => `'${word}'`).join(' ')
    writeFileSync(join(bin, 'millrace'), `#!/bin/sh\nexec ${words} "$@"\n`, { mode: 0o755 })
    // Where programs find `millrace` and `kafkajs`.
    symlinkSync(join(import.meta.dirname, '../../node_modules'), join(folder, 'node_modules'))
    const path = [bin, dirname(process.execPath), process.env.PATH].join(delimiter)
    writeFileSync(this.#variables, `export HOME='${folder}' PATH='${path}' NO_COLOR=1\n`)
  }

  save(files: Iterable<readonly [name: string, text: string]>): void {
    for (const [name, text] of files) writeFileSync(join(this.folder, name), this.#localise(text))
  }

  /** Runs commands until one fails. @returns what they print */
  async run(commands: string): Promise<string> {
    const running = this.#spawn(commands)
    running.closeInput()
    return await running.ended()
  }

  /** For commands that wait for something. They are killed when the test ends. */
  start(commands: string): Running {
    const running = this.#spawn(commands)
    onTestFinished(running.kill)
    return running
  }

  #spawn(commands: string): Running & { kill(): void } {
    // The file is replaced in one step, since other commands may begin meanwhile.
    const keep = 'export -p > "$0.$$"; mv "$0.$$" "$0"'
    const script = `exec 2>&1; . "$0"\n${this.#localise(commands)}\n${keep}`
    const shell = spawn('bash', ['--norc', '-ec', script, this.#variables], {
      cwd: this.folder,
      env: { PATH: process.env.PATH },
      detached: true,
    })
    const closed = once(shell, 'close')
    let output = ''
    shell.stdout.setEncoding('utf8').on('data', (text: string) => {
      output += text
    })
    const failure = (what: string): Error => new Error(`these commands ${what}:\n${commands}\n${output}`)
    return {
      closeInput: () => void shell.stdin.end(),
      async printed(pattern) {
        const isOver = (): boolean => pattern.test(output) || shell.stdout.readableEnded
        await waitFor(isOver, { what: `${pattern} from ${commands}`, timeoutMs: PRINT_MS_MAX })
        const [match] = pattern.exec(output) ?? []
        if (match === undefined) throw failure(`have ended without printing ${pattern}`)
        return match
      },
      async ended() {
        const [exitCode] = await closed
        if (exitCode !== 0) throw failure('have failed')
        return output
      },
      kill() {
        // Its process group has the commands, too.
        if (isAlive(shell.pid!)) process.kill(-shell.pid!, 'SIGKILL')
      },
    }
  }
}
