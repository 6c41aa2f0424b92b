/** Runs before the root package is packed. Installs the build tools first if this is a fresh clone. */
import { execSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { removeSourceLinks } from './source-links.mjs'

const INSTALL = 'npx -y pnpm@12 install --frozen-lockfile'

if (!existsSync(new URL('../../node_modules/rolldown-plugin-dts', import.meta.url))) {
  process.stderr.write(`This clone is not installed yet: running ${INSTALL}\n`)
  // The options of `npm pack` arrive as environment variables, and must not affect the install.
  const { npm_config_dry_run, npm_config_json, ...env } = process.env
  // Send the install's output to stderr, because stdout is reserved for the tarball's name.
  execSync(INSTALL, { cwd: new URL('../..', import.meta.url), env, stdio: ['ignore', 2, 2] })
}
await import('./build.mjs')
// This step is last, so that a failed build leaves the pages unchanged.
removeSourceLinks(fileURLToPath(new URL('../..', import.meta.url)))
