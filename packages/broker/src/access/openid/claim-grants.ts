/** Looks the claims of a token up in the table of permissions. Pure. */
import type { GrantInfo } from '@millrace/topics'
import type { PermissionLine } from '../../base/config/node-config.ts'
import { shortened } from '../../base/support/shortened.ts'

/** Claims whose value is a space-separated list (RFC 8693, section 4.2; `scp` is an alias of `scope`). */
const SPACED_CLAIMS: ReadonlySet<string> = new Set(['scope', 'scp'])
const VALUES_BYTES_MAX = 120
const MISMATCH_BYTES_MAX = 400

/** Collects the grants of all permission rules that match a token's claims. */
export function grantsFor(lines: readonly PermissionLine[], claims: object): readonly GrantInfo[] {
  const fits = ([path, patterns]: [string, readonly string[]]): boolean =>
    valuesOf(claims, path).some(value => patterns.some(pattern => matches(pattern, value)))
  return lines.flatMap(({ when, allow }) => (Object.entries(when).every(fits) ? allow : []))
}

/**
 * Explains why a token matches no permission rule. Shows the token's values of the tested claims, never the expected
 * values.
 */
export function mismatchOf(lines: readonly PermissionLine[], claims: object): string {
  const paths = new Set(lines.flatMap(({ when }) => Object.keys(when)))
  const found = [...paths].map(path => {
    const values = valuesOf(claims, path)
    return `${path} is ${values.length === 0 ? 'missing' : shortened(JSON.stringify(values), VALUES_BYTES_MAX)}`
  })
  return shortened(`its claim ${found.join(', ')}`, MISMATCH_BYTES_MAX)
}

function matches(pattern: string, value: string): boolean {
  return pattern.endsWith('*') ? value.startsWith(pattern.slice(0, -1)) : pattern === value
}

function valuesOf(claims: object, path: string): readonly string[] {
  const claim = claimAt(claims, path)
  // Zitadel encodes roles as the keys of a map.
  if (isMap(claim)) return Object.entries(claim).flatMap(([name, value]) => (value ? [name] : []))
  const items: readonly unknown[] =
    typeof claim === 'string' && SPACED_CLAIMS.has(path) ? claim.split(' ') : [claim].flat()
  return items.filter(item => item !== '' && item !== undefined && typeof item !== 'object').map(String)
}

function isMap(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/**
 * Resolves a dotted claim path. A dot may be a separator or part of a key, as in `kubernetes.io.namespace`; the longest
 * key wins.
 */
export function claimAt(tree: unknown, path: string): unknown {
  if (!isMap(tree)) return undefined
  for (let end = path.length; end > 0; end = path.lastIndexOf('.', end - 1)) {
    const name = path.slice(0, end)
    if (!Object.hasOwn(tree, name)) continue
    const value: unknown = Reflect.get(tree, name)
    return end === path.length ? value : claimAt(value, path.slice(end + 1))
  }
  return undefined
}
