/** Helpers for tests that install packages and versions of Node from the registry. */
import { execFile } from 'node:child_process'
import { tmpdir } from 'node:os'
import { promisify } from 'node:util'

/** The oldest major version that the SDK supports, and the newest one. */
export const OLD_NODE = '22.24.0'
export const NEW_NODE = '26.15.1'

/** This process's environment, without the variables that the test runner and its package manager have set. */
export function userEnvironment(): NodeJS.ProcessEnv {
  const { NODE_OPTIONS, npm_config_user_agent, npm_command, FORCE_COLOR, ...env } = process.env
  return env
}

/** Runs a command in a folder, as in a terminal of its own. */
export async function run(cwd: string, file: string, ...args: readonly string[]): Promise<string> {
  const ended = promisify(execFile)(file, args, { cwd, env: userEnvironment(), maxBuffer: 64 << 20 })
  const { stdout } = await ended.catch((error: { message: string; stdout: string }) => {
    // Compilers print errors there.
    throw new Error(`${error.message}\n${error.stdout}`)
  })
  return stdout
}

export function hasRegistry(): Promise<boolean> {
  return run(tmpdir(), 'npm', 'view', 'rxjs', 'version', '--fetch-retries=0', '--prefer-online').then(
    () => true,
    () => false,
  )
}

/** Installs a version of Node. @returns the path of its binary */
export async function nodeOfVersion(version: string): Promise<string> {
  return (await run(tmpdir(), 'npx', '-y', `node@${version}`, '-p', 'process.execPath')).trim()
}
