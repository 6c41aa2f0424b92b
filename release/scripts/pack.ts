import { execFile } from 'node:child_process'
import { cpSync, globSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import manifest from '../../package.json' with { type: 'json' }
import { ROOT } from './bundle.mjs'
import { removeSourceLinks } from './source-links.mjs'

/**
 * Builds and packs `millrace` from the current sources without modifying the checkout.
 *
 * @param folder receives the built package and its tarball
 * @returns the path of the tarball
 */
export async function packMillrace(folder: string): Promise<string> {
  const unbuilt = manifest.files.filter(pattern => pattern !== 'dist' && pattern !== 'program')
  for (const file of globSync(['package.json', 'README.md', 'LICENSE', ...unbuilt], { cwd: ROOT }))
    cpSync(join(ROOT, file), join(folder, file), { recursive: true })
  await promisify(execFile)(process.execPath, [join(ROOT, 'release/scripts/build.mjs'), folder])
  removeSourceLinks(folder)
  const args = ['pack', folder, '--ignore-scripts', '--silent', '--pack-destination', folder]
  const { stdout } = await promisify(execFile)('npm', args)
  return join(folder, stdout.trim())
}
