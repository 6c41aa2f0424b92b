/** Validates and loads the `tls` option of `connect`. */
import { Credentials, readMaterial, type TlsSources } from '@millrace/credentials'
import { checkOptions, MillraceError } from '@millrace/record'
import type { Dial } from './connection.ts'

interface DialTarget {
  readonly urls: readonly string[]
  /** The application's custom transport, if any. */
  readonly dial: Dial | undefined
}

/**
 * Reads the TLS files now, to fail early, and again for each connection.
 *
 * @throws INVALID_ARGUMENT naming the option
 */
export function nodeCredentials({ urls, dial }: DialTarget, tls: TlsSources | undefined): Credentials {
  if (tls === undefined) return new Credentials()
  if (dial !== undefined) throw wrong('tls: the connections are made by `dial`, which has to know the certificates')
  if (typeof tls !== 'object' || tls === null) throw wrong('tls must be an object like { ca: "ca.pem" }')
  checkOptions('tls', tls, ['ca', 'cert', 'key'])
  for (const [name, source] of Object.entries(tls)) {
    if (source === undefined || typeof source === 'string' || source instanceof Uint8Array) continue
    throw wrong(`tls.${name} is neither PEM text nor the path of a file`)
  }
  if (!urls.some(isEncrypted)) {
    const [url = ''] = urls
    throw wrong(`tls: ${url} is not encrypted; use ${url.replace(/^http:/i, 'https:')}, or leave tls out`)
  }
  const material = (): ReturnType<typeof readMaterial> => readMaterial(tls)
  try {
    material()
  } catch (error) {
    throw wrong(error instanceof Error ? error.message : String(error), error)
  }
  return new Credentials({ material })
}

function isEncrypted(url: string): boolean {
  return new URL(url).protocol === 'https:'
}

function wrong(message: string, cause?: unknown): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', `option ${message}`, cause === undefined ? {} : { cause })
}
