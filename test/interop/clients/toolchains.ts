/** Builds the drivers, with code that is generated from `proto/`. Go and pip fetch the pinned libraries once. */
import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { delimiter, join } from 'node:path'
import type { NotRun } from '../../../bench/src/peers/cluster.ts'
import { onPath } from '../../../bench/src/peers/server-process.ts'

const PROTO = join(import.meta.dirname, '../../../proto')
const TOOLS = join(import.meta.dirname, '../../node_modules/.bin')

/**
 * @param folder an empty folder to build in
 * @returns the command that runs the drivers, or what this machine lacks
 * @throws Error if the build fails
 */
export type Toolchain = (folder: string) => readonly string[] | NotRun

export const go: Toolchain = folder => {
  if (!onPath('go')) return { notRun: 'no go on PATH' }
  copySources('go', folder)
  generate(join(folder, 'proto/go'))
  run(folder, 'go', ['build', '-o', 'driver'])
  return [join(folder, 'driver')]
}

export const python: Toolchain = folder => {
  // kafka-python 2.0.2 cannot be imported from Python 3.12 on.
  const interpreter = ['python3', 'python3.11', 'python3.10'].find(isPython310Or311)
  if (interpreter === undefined) return { notRun: 'no Python 3.10 or 3.11 with venv on PATH' }
  copySources('python', folder)
  const bin = environment(interpreter, folder)
  generate(join(folder, 'proto/python'), bin)
  return [join(bin, 'python'), '-u', join(folder, 'main.py')]
}

/** Copies the drivers, and `proto/` as docs/install.md tells users to. */
function copySources(language: string, folder: string): void {
  cpSync(join(import.meta.dirname, language), folder, { recursive: true })
  cpSync(PROTO, join(folder, 'proto'), { recursive: true })
}

function isPython310Or311(program: string): boolean {
  const check = 'import ensurepip, sys; sys.exit(sys.version_info[:2] not in [(3, 10), (3, 11)])'
  return spawnSync(program, ['-c', check]).status === 0
}

/** Installs the folder's requirements into a cached virtual environment. @returns its folder of programs */
function environment(interpreter: string, folder: string): string {
  const lists = ['requirements.txt', 'proto/python/requirements.txt']
  const hash = createHash('sha256')
  for (const list of lists) hash.update(readFileSync(join(folder, list)))
  const home = join(homedir(), '.cache/millrace-clients', hash.digest('hex').slice(0, 16))
  const bin = join(home, 'bin')
  // An installation that was interrupted must not count as complete.
  const complete = join(home, 'complete')
  if (existsSync(complete)) return bin
  run(folder, interpreter, ['-m', 'venv', '--clear', home])
  run(folder, join(bin, 'pip'), [
    'install',
    '-q',
    '--disable-pip-version-check',
    ...lists.flatMap(list => ['-r', list]),
  ])
  writeFileSync(complete, '')
  return bin
}

/** Follows the folder's `buf.gen.yaml`. @param plugins folders with the programs that it names */
function generate(folder: string, ...plugins: readonly string[]): void {
  run(folder, 'buf', ['generate'], [...plugins, TOOLS])
}

function run(cwd: string, program: string, args: readonly string[], path: readonly string[] = []): void {
  const env = { ...process.env, PATH: [...path, process.env.PATH].join(delimiter) }
  execFileSync(program, args, { cwd, env, stdio: ['ignore', 'inherit', 'inherit'] })
}
