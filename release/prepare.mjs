/**
 * npm and Yarn 1 run this for people who install Millrace from git, and never `prepack`; npm does it twice. It must not
 * build when a developer installs with pnpm, nor where npm packs, which runs `prepack` as well.
 */
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const { npm_config_user_agent: agent = '', npm_command: command = '' } = process.env
const built = existsSync(new URL('../dist', import.meta.url))
if (/^(npm|yarn)\//.test(agent) && command !== 'pack' && command !== 'publish' && !built) {
  // npm installs the tools of the build for a package from git, but not for a folder.
  if (existsSync(new URL('../node_modules/rolldown-plugin-dts', import.meta.url))) await import('./build.mjs')
  else {
    const folder = fileURLToPath(new URL('..', import.meta.url))
    process.stderr.write(`millrace: this clone is not installed. First run \`npx -y pnpm@12 install\` in ${folder}\n`)
    process.exitCode = 1
  }
}
