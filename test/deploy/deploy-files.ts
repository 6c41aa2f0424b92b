/** Reads the files of deploy/ as the tools do that they are for. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { loadConfig } from '@millrace/broker'
import { parseAllDocuments } from 'yaml'

export const DEPLOY: string = join(import.meta.dirname, '../../deploy')

export function textOf(file: string): string {
  return readFileSync(join(DEPLOY, file), 'utf8')
}

/**
 * The documents of a YAML file.
 *
 * @throws Error if it is not valid
 */
export function documentsIn(file: string) {
  return parseAllDocuments(textOf(file), { merge: true }).map(document => {
    if (!('toJS' in document) || document.errors.length > 0) throw new Error(`${file}: ${String(document.errors)}`)
    return document.toJS({ maxAliasCount: 1000 })
  })
}

/** The services of compose.yaml. All but `certs` and `archiver` belong to a node. */
export const composeServices: Readonly<Record<string, ComposeService>> = documentsIn('compose.yaml')[0].services

export interface ComposeService {
  readonly profiles?: readonly string[]
  readonly entrypoint?: readonly string[]
  readonly command?: readonly string[]
  readonly environment?: Readonly<Record<string, string | number | null>>
  readonly volumes: readonly string[]
  readonly stop_grace_period?: string
  readonly mem_limit?: string
  readonly ulimits?: { readonly nofile: number }
  readonly depends_on?: Readonly<Record<string, { readonly condition: string }>>
}

/** Default of `shutdownMs`, in which a node hands over its leaderships. */
export const SHUTDOWN_MS: number = loadConfig().shutdownMs
