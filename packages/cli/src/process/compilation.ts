/** Caches V8's compiled code on disk, so that later processes start faster. */
import { enableCompileCache, flushCompileCache } from 'node:module'
import { isAbsolute, join } from 'node:path'

/** Enables the compile cache for subsequent imports. An unwritable cache folder only slows startup. */
export function useCompileCache(env: NodeJS.ProcessEnv = process.env): void {
  const folder = compileCacheFolder(env)
  if (folder !== undefined) enableCompileCache(folder)
}

/**
 * Returns `NODE_COMPILE_CACHE`, else a folder in the user's cache, else undefined. Never uses the shared temporary
 * folder, where other users could plant code.
 */
export function compileCacheFolder(env: NodeJS.ProcessEnv): string | undefined {
  const { NODE_COMPILE_CACHE: chosen, XDG_CACHE_HOME: caches, HOME: home } = env
  if (chosen !== undefined && chosen !== '') return chosen
  const ours = join('millrace', 'compiled')
  // The XDG specification says to ignore a relative path.
  if (caches !== undefined && isAbsolute(caches)) return join(caches, ours)
  return home !== undefined && isAbsolute(home) ? join(home, '.cache', ours) : undefined
}

/** Flushes the compile cache now, since a killed process cannot do so at exit. */
export function keepCompiled(): void {
  flushCompileCache()
}
