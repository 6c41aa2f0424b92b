/** Finds the commands in the shell blocks of the manual, and runs them in the order of their page. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { type Running, Terminal } from '../interop/keycloak/terminal.ts'

const DOCS = join(import.meta.dirname, '../../docs')
const PAGES = globSync(['testing.md', '{concepts,operate,reference}/*.md'], { cwd: DOCS }).toSorted()

/** Indented blocks in other languages. Every other block counts as shell, so a new program cannot go unnoticed. */
const NOT_SHELL = /^(UPDATE |const |event: |express && )/

/** An address or system path of the manual. A command must not run until these are replaced. */
const NOT_LOCAL = /10\.0\.0\.|:70\d\d\b|example\.com| \/(etc|var\/lib|backups)\//

/** `dev` uses four rows of three ports, ten apart. */
export const DEV_PORTS = 33

export interface Command {
  /** `page#heading: text`. Tests select commands by a prefix of it. */
  readonly id: string
  readonly text: string
}

export const COMMANDS: readonly Command[] = PAGES.flatMap(page =>
  commandsIn(page, readFileSync(join(DOCS, page), 'utf8')),
)

export function select(prefix: string): Command[] {
  return COMMANDS.filter(({ id }) => id.startsWith(prefix))
}

export function commandsIn(page: string, markdown: string): Command[] {
  const indented = markdown.replace(/^ *```(\w*)[^\n]*\n(.*?)^ *```$/gms, (_, language: string, code: string) =>
    /^(sh|bash|shell|console|)$/.test(language) ? code.replace(/^(?=.)/gm, '    ') : '',
  )
  return indented.split(/^#+ /m).flatMap(section => {
    const [heading] = section.split('\n')
    const blocks = section.match(/(?:^ {4}.*\n+)+/gm) ?? []
    return blocks.flatMap(splitBlock).map(text => ({ id: `${page}#${heading}: ${text}`, text }))
  })
}

/** Keeps continued lines and loops together. Omits output: JSON, or everything without a prompt if the block has one. */
function splitBlock(indented: string): string[] {
  const block = indented.replace(new RegExp(`^ {${indented.search(/\S/)}}`, 'gm'), '').trim()
  if (NOT_SHELL.test(block)) return []
  if (block.startsWith('$ ')) return block.match(/(?<=^\$ ).*/gm)!
  return block.split(/\n+(?!\s|done\b)/).filter(text => !text.startsWith('{"'))
}

/** Runs commands in bash, each once and in order. A non-zero exit code or an HTTP error fails the test. */
export class CommandRunner {
  /** For the preparations that a page takes for granted. */
  readonly terminal: Terminal
  readonly #remaining: string[]
  readonly #replacements = new Map([['npx millrace', 'millrace']])
  readonly #isLocal: boolean

  /** @param remotely wraps a script so that it runs on another machine, which may use the manual's paths and ports */
  constructor(folder: string, commands: readonly Command[], remotely?: (script: string) => string) {
    this.#isLocal = remotely === undefined
    this.#remaining = commands.map(({ text }) => text)
    this.terminal = new Terminal(folder, remotely ?? (text => text))
    if (this.#isLocal) this.terminal.save([['.curlrc', 'silent\nshow-error\nfail-with-body\n']])
  }

  /** Replaces addresses, paths and placeholders in all later commands. */
  replace(replacements: Readonly<Record<string, string>>): void {
    for (const [shown, actual] of Object.entries(replacements)) this.#replacements.set(shown, actual)
  }

  async export(variables: Readonly<Record<string, string>>): Promise<void> {
    const assignments = Object.entries(variables).map(([name, value]) => `${name}='${value}'`)
    await this.terminal.run(`export ${assignments.join(' ')}`)
  }

  /** Runs all commands up to the next one that contains `words`. The exit code and the output are that command's. */
  async runThrough(words: string, exitCode: number = 0): Promise<string> {
    const command = await this.#advanceTo(words)
    return await this.terminal.run(`set +e\n${command}\n[ $? = ${exitCode} ] || exit 1`)
  }

  /** Like `runThrough`, for a command that keeps running until the test ends. */
  async start(words: string): Promise<Running> {
    return this.terminal.start(await this.#advanceTo(words))
  }

  async runRemaining(): Promise<void> {
    while (this.#remaining.length > 0) await this.runThrough('')
  }

  async #advanceTo(words: string): Promise<string> {
    expect(this.#remaining).toContainEqual(expect.stringContaining(words))
    while (!this.#remaining[0]!.includes(words)) await this.runThrough('')
    let command = this.#remaining.shift()!
    for (const [shown, actual] of this.#replacements) command = command.replaceAll(shown, actual)
    if (this.#isLocal) expect(command).not.toMatch(NOT_LOCAL)
    return `set -o pipefail\n${command}`
  }
}
