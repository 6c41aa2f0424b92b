/** Runs before the root is packed. A new clone lacks the tools of the build, so they are installed first. */
import { execSync } from 'node:child_process'
import { existsSync } from 'node:fs'

const INSTALL = 'npx -y pnpm@12 install --frozen-lockfile'

if (!existsSync(new URL('../node_modules/rolldown-plugin-dts', import.meta.url))) {
  process.stderr.write(`This clone is not installed yet: running ${INSTALL}\n`)
  // Options of `npm pack` arrive as variables, and are not meant for the installation.
  const { npm_config_dry_run, npm_config_json, ...env } = process.env
  // Standard output is for the name of the tarball.
  execSync(INSTALL, { cwd: new URL('..', import.meta.url), env, stdio: ['ignore', 2, 2] })
}
await import('./build.mjs')
