/**
 * Finds the commit of Millrace's sources, and never that of a repository around them. Bundles contain the result
 * instead of this module. Written in JavaScript because an install from git builds with the user's own Node version.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

/** `git archive` and the Dockerfile write the commit here. Package managers fetch such archives from git hosts. */
const RECORDED = new URL('../../release/commit.txt', import.meta.url)
const REPOSITORY = new URL('../../.git', import.meta.url)

/** @param {string | null | undefined} text */
const shortHash = text => /^[0-9a-f]{7,8}/.exec(text ?? '')?.[0]

function checkedOut() {
  // With `--git-dir`, git does not search the parent folders. There is no output if git or the repository is missing.
  const args = ['--git-dir', fileURLToPath(REPOSITORY), 'rev-parse', '--verify', 'HEAD']
  return shortHash(spawnSync('git', args, { encoding: 'utf8' }).stdout)
}

export const COMMIT = existsSync(RECORDED) ? (shortHash(readFileSync(RECORDED, 'utf8')) ?? checkedOut() ?? '') : ''
