/** The certificates of `millrace dev --auth`. They are kept between runs, so a browser has to trust the CA only once. */
import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createSecurity } from '../local-cluster/local-security.ts'
import type { LocalSecurity } from '../local-cluster/node-layout.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import type { DevFolder } from './dev-folder.ts'

const VALID_DAYS = 730

/**
 * @returns undefined without authentication. A cluster founded with authentication keeps it even if `auth` is false
 * @throws CliError if `auth` is set for a cluster that was founded without it
 */
export async function devSecurity(folder: DevFolder, nodes: number, auth: boolean): Promise<LocalSecurity | undefined> {
  const file = join(folder.path, 'certificates.json')
  if (existsSync(file)) return JSON.parse(readFileSync(file, 'utf8'))
  if (!auth) return undefined
  if (folder.marker !== undefined) {
    const way = '--fresh deletes it and starts over, or choose another folder with --dir'
    throw new CliError(`${folder.path} holds a cluster without --auth; ${way}`, EXIT.usage)
  }
  const security = await createSecurity(nodes, `dev-${randomBytes(4).toString('hex')}`, VALID_DAYS)
  writeFileSync(file, JSON.stringify(security), { mode: 0o600 })
  return security
}
