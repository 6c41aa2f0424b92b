/** The version of this software, from its package.json, and its commit. */
import { existsSync, readFileSync } from 'node:fs'
import { buildName } from '@millrace/proto/build-name'
import { COMMIT } from '#commit'

export { COMMIT }

/**
 * The closest package.json belongs to this package or to the bundle that contains it. Both have the same version.
 * `findPackageJSON` of Node finds nothing in the archives of Yarn, and other runtimes lack it.
 */
function packageFile(): URL {
  let folder = new URL('.', import.meta.url)
  while (!existsSync(new URL('package.json', folder)) && folder.pathname !== '/') folder = new URL('..', folder)
  return new URL('package.json', folder)
}

export const VERSION: string = (JSON.parse(readFileSync(packageFile(), 'utf8')) as { readonly version: string }).version

export const BUILD_NAME: string = buildName({ version: VERSION, commit: COMMIT })
