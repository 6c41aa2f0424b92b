/**
 * Builds the package for an install from git, where npm (twice) and Yarn 1 run `prepare` but never `prepack`. It must
 * not build during a developer's pnpm install, or during `npm pack`, which also runs `prepack`.
 */
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const { npm_config_user_agent: agent = '', npm_command: command = '' } = process.env
const built = existsSync(new URL('../../dist', import.meta.url))
if (/^(npm|yarn)\//.test(agent) && command !== 'pack' && command !== 'publish' && !built) {
  // npm installs the build tools for a git dependency, but not for a folder dependency.
  if (existsSync(new URL('../../node_modules/rolldown-plugin-dts', import.meta.url))) await import('./build.mjs')
  else {
    const folder = fileURLToPath(new URL('../..', import.meta.url))
    process.stderr.write(`millrace: this clone is not installed. First run \`npx -y pnpm@12 install\` in ${folder}\n`)
    process.exitCode = 1
  }
}
