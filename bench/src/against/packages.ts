/** Installs the packages that `pnpm bench against` compares, from their tarballs, as users do. */
import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { temporaryFolder } from '@millrace/testkit'

const CHECKOUT = fileURLToPath(new URL('../../../', import.meta.url))
const CACHE = join(CHECKOUT, 'node_modules/.cache/bench-against')

async function run(cwd: string, signal: AbortSignal, file: string, ...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(file, args, { cwd, signal })
  return stdout.trim()
}

/**
 * The hash of a commit of this repository.
 * @throws RangeError if there is none by this name
 */
export async function resolveCommit(name: string, signal: AbortSignal): Promise<string> {
  try {
    return await run(CHECKOUT, signal, 'git', 'rev-parse', '--verify', '--end-of-options', `${name}^{commit}`)
  } catch (cause) {
    signal.throwIfAborted()
    throw new RangeError(`this repository has no commit ${name}`, { cause })
  }
}

/** The hash of a commit with the checkout's tracked files, including uncommitted changes. It changes no branch. */
export async function workingCommit(signal: AbortSignal): Promise<string> {
  return (await run(CHECKOUT, signal, 'git', 'stash', 'create')) || (await resolveCommit('HEAD', signal))
}

/**
 * Packs and installs commits, unless the previous run has done so for the same files. Removes all other packages.
 * @returns for each commit, the folder that has `node_modules/millrace`
 */
export async function installCommits(commits: readonly string[], signal: AbortSignal): Promise<string[]> {
  const folders: string[] = []
  for (const commit of commits) folders.push(await installCommit(commit, signal))
  for (const name of readdirSync(CACHE))
    if (!folders.includes(join(CACHE, name))) rmSync(join(CACHE, name), { recursive: true })
  return folders
}

async function installCommit(commit: string, signal: AbortSignal): Promise<string> {
  const folder = join(CACHE, await run(CHECKOUT, signal, 'git', 'rev-parse', `${commit}^{tree}`))
  if (existsSync(folder)) return folder
  using sources = temporaryFolder('against')
  await run(CHECKOUT, signal, 'git', 'archive', '--output', join(sources.path, 'sources.tar'), commit)
  await run(sources.path, signal, 'tar', '--extract', '--file', 'sources.tar')
  const unfinished = `${folder}.unfinished`
  rmSync(unfinished, { recursive: true, force: true })
  mkdirSync(unfinished, { recursive: true })
  await run(sources.path, signal, 'npm', 'pack', '--silent', '--pack-destination', unfinished)
  const [tarball] = readdirSync(unfinished)
  writeFileSync(join(unfinished, 'package.json'), '{ "private": true }\n')
  await run(unfinished, signal, 'npm', 'install', '--silent', '--no-audit', `./${tarball}`)
  renameSync(unfinished, folder)
  return folder
}
