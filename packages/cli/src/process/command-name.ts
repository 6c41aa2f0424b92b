/** Determines how the user invokes `millrace`, so that printed examples can be pasted. */
import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { FROM_SOURCES } from './entry-point.ts'

/**
 * Returns a pnpm invocation in a source checkout, `millrace` for a global installation, and `npx millrace` otherwise.
 */
export function commandName(env: NodeJS.ProcessEnv = process.env, fromSources: boolean = FROM_SOURCES): string {
  const path = env.PATH ?? ''
  if (fromSources) return isOnPath('pnpm', path) ? 'pnpm millrace' : 'npx -y pnpm@12 millrace'
  return isOnPath('millrace', path) ? 'millrace' : 'npx millrace'
}

/** Searches PATH, ignoring the folders that npx and package scripts add, which another terminal would lack. */
function isOnPath(program: string, path: string): boolean {
  const own = path.split(delimiter).filter(folder => !/[\\/](_npx|node_modules|node-gyp-bin)([\\/]|$)/.test(folder))
  return own.some(folder => existsSync(join(folder, process.platform === 'win32' ? `${program}.cmd` : program)))
}
