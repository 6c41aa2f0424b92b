/**
 * npm and Yarn 1 run this for people who install Millrace from git, and never `prepack`; npm does it twice. It must not
 * build when a developer installs with pnpm, nor where npm packs, which runs `prepack` as well.
 */
import { existsSync } from 'node:fs'

const { npm_config_user_agent: agent = '', npm_command: command = '' } = process.env
const built = existsSync(new URL('../dist', import.meta.url))
if (/^(npm|yarn)\//.test(agent) && command !== 'pack' && command !== 'publish' && !built) await import('./build.mjs')
