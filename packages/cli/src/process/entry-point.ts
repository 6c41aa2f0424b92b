/**
 * Builds the command lines of this package's child processes. A checkout runs the sources under the `millrace-source`
 * condition; a published package runs the bundles.
 */
import { extname } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

const EXTENSION = extname(import.meta.url)

/** Whether this process runs from TypeScript sources instead of the bundle. */
export const FROM_SOURCES: boolean = EXTENSION === '.ts'

/** Path of this package's `package.json`, which every installation has. The bundle keeps this module two folders below it. */
export const PACKAGE_FILE: string = fileURLToPath(new URL('../../package.json', import.meta.url))

/** Folder of the entry points: `src` in a checkout, or `program`, which `bundle.ts` creates. */
const FOLDER = FROM_SOURCES ? 'src' : 'program'

export interface EntryPoint {
  readonly file: string
  readonly args: readonly string[]
}

/** Command line of a `millrace` process. */
export function millrace(...args: readonly string[]): EntryPoint {
  return program('main', ...args)
}

/** Command line of a module of this package, named without its extension, relative to `src/`. */
export function program(module: string, ...args: readonly string[]): EntryPoint {
  const condition = FROM_SOURCES ? ['--conditions=millrace-source'] : []
  return { file: process.execPath, args: [...condition, fileURLToPath(moduleUrl(module)), ...args] }
}

/** URL of a module of this package, for worker threads. */
export function moduleUrl(module: string): URL {
  return new URL(`${FOLDER}/${module}${EXTENSION}`, pathToFileURL(PACKAGE_FILE))
}
