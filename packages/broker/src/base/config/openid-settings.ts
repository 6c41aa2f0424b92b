/** The rules of `auth.openid`: one provider or a list of them, each with its table of permissions. */
import { mayBeSecret } from '@millrace/credentials'
import { IDENTITY_LIMITS, MillraceError, mapFields } from '@millrace/record'
import { checkGrant, GRANTED_PERMISSIONS, type GrantInfo, ISSUER_RULE, isIssuer } from '@millrace/topics'
import * as v from 'valibot'
import { isLoopbackHost } from './address.ts'
import { hintFor } from './nearest-name.ts'
import type { ProviderConfig } from './node-config.ts'
import { boolean, duration, httpUrl, quantity, type Schema, text } from './setting-rules.ts'

const MINUTE_MS = 60_000

/** Schema for a map that rejects unknown keys. */
function closed(entries: v.ObjectEntries, example: string): Schema {
  const notMap = `must be a map such as ${example}`
  return v.pipe(
    v.custom(value => !Array.isArray(value), notMap),
    v.strictObject(entries, ({ expected, input }) => {
      if (expected === 'never') return `is unknown: ${hintFor(String(input), Object.keys(entries))}`
      return expected === 'Object' ? notMap : 'is missing'
    }),
  )
}

function oneOrMore(item: Schema, remedy: string): Schema {
  return v.pipe(
    v.unknown(),
    v.transform(value => (Array.isArray(value) ? value : [value])),
    v.array(item),
    v.minLength(1, `must not be empty: ${remedy}`),
  )
}

const url = v.pipe(
  text,
  v.check(
    value => httpUrl(value) && !/[\s#\p{C}]|^[^/]*\/\/[^/]*@/u.test(value),
    'must be a URL such as https://login.example.com/realms/company',
  ),
)

const issuer = v.pipe(
  url,
  v.check(isIssuer, `must have ${ISSUER_RULE}`),
  v.check(
    value => !/\?|\/\.well-known\//.test(value),
    'must be what the claim iss has: without a query, and without /.well-known/',
  ),
)

const redirectUri = v.pipe(
  v.string('must be text'),
  v.regex(
    /^http:\/\/(?:127\.0\.0\.1|localhost|\[::1\])(?::[1-9]\d{0,4})?(?:\/[\w./~-]*)?$/,
    'must be an address on the machine of the command, such as http://127.0.0.1:8250/callback',
  ),
  v.check(value => URL.canParse(value), 'must have a port up to 65535'),
)

/** OAuth parameters that cannot be configured, because the login flow sets them or relies on their absence. */
const OWN_PARAMETERS = /^(?:client_(?:id|secret)|code_.*|nonce|redirect_uri|request(?:_uri)?|response_.*|scope|state)$/

const parameters: Schema = v.pipe(
  v.custom(value => !Array.isArray(value), 'must be a map such as { audience: millrace }'),
  v.record(
    v.pipe(
      text,
      v.check(name => !OWN_PARAMETERS.test(name), 'is set by the login itself, from clientId, scopes and redirectUri'),
    ),
    text,
    'must be a map such as { audience: millrace }',
  ),
)

const CLAIM_VALUE_REMEDY = "name the claim's value, or '*' for any"

/** Claim values must not be YAML numbers: the parser would round long ones and drop leading zeros. */
const claimValue: Schema = v.pipe(
  v.custom(value => value !== null && value !== '', `must not be empty: ${CLAIM_VALUE_REMEDY}`),
  v.union([v.string(), v.boolean()], 'must be text, true or false: put a number in quotes'),
  v.transform(String),
  v.regex(/^[^*]*\*?$/, 'may have a * only as its last character'),
)

const claimName: Schema = v.custom(
  name => typeof name === 'string' && name !== '',
  'must name a claim of the token, such as sub, aud or groups',
)

const WHEN_RULE = "must be a map of claims and their values, such as { groups: operators }; { sub: '*' } is everybody"

/**
 * Avoids valibot's `record` schema, which silently drops some keys. A permission rule would then match more accounts
 * than intended.
 */
const when: Schema = v.pipe(
  v.custom<object>(value => typeof value === 'object' && value !== null && !Array.isArray(value), WHEN_RULE),
  v.transform((value): unknown => new Map(Object.entries(value))),
  v.map(claimName, oneOrMore(claimValue, CLAIM_VALUE_REMEDY)),
  v.minSize(1, WHEN_RULE),
  v.transform(claims => Object.fromEntries(claims)),
)

const grant: Schema = v.pipe(
  v.string('must be text such as read:orders, without a space behind the colon'),
  v.rawTransform(({ dataset, addIssue, NEVER }) => {
    const found = grantOf(dataset.value)
    if (typeof found !== 'string') return found
    addIssue({ message: found })
    return NEVER
  }),
)

/**
 * Parses a grant such as `read:orders`.
 * @returns an error message if the text is invalid
 */
function grantOf(written: string): GrantInfo | string {
  const [name = '', ...rest] = written.split(':')
  const permission = GRANTED_PERMISSIONS.find(known => known === name)
  if (permission === undefined) return `is no permission: ${hintFor(name, GRANTED_PERMISSIONS)}`
  const found = { permission, topics: rest.join(':') }
  try {
    checkGrant('is not valid', found)
    return found
  } catch (error) {
    if (error instanceof MillraceError) return error.message
    throw error
  }
}

const line = closed(
  { when, allow: oneOrMore(grant, 'name a permission such as read:orders') },
  "{ when: { groups: shop }, allow: ['read:orders'] }",
)

const limits = closed(
  mapFields(IDENTITY_LIMITS, name => v.optional(quantity(IDENTITY_LIMITS[name]), 0)),
  '{ requestsPerSecond: 100 }',
)

const provider: Schema = v.pipe(
  closed(
    {
      issuer,
      audience: oneOrMore(text, 'name the audience that the provider puts in its tokens'),
      audienceClaim: v.optional(claimName),
      subjectClaim: v.optional(oneOrMore(claimName, 'name a claim such as sub')),
      permissions: oneOrMore(line, 'add a rule with when and allow'),
      clientId: v.optional(text),
      scopes: v.optional(oneOrMore(text, 'name a scope such as openid'), ['openid']),
      redirectUri: v.optional(redirectUri),
      parameters: v.optional(parameters),
      ca: v.optional(text),
      keysUrl: v.optional(url),
      bearerFile: v.optional(text),
      plaintext: v.optional(boolean, false),
      renewKeysMs: v.optional(duration(1_000, 1_440 * MINUTE_MS), MINUTE_MS),
      clockToleranceMs: v.optional(duration(0, 10 * MINUTE_MS), MINUTE_MS),
      limits: v.optional(limits, {}),
    },
    '{ issuer, audience, permissions }',
  ),
  rule(providerRule),
)

function providerRule(config: ProviderConfig): string | undefined {
  const { issuer, keysUrl, bearerFile, plaintext } = config
  if (config.clientId === undefined && (config.redirectUri ?? config.parameters) !== undefined)
    return 'redirectUri and parameters are for logins: add clientId'
  if (bearerFile !== undefined && keysUrl === undefined) return 'bearerFile is sent to keysUrl only: add keysUrl'
  const exposed = [issuer, keysUrl].find(url => url !== undefined && isExposed(url))
  if (exposed === undefined || plaintext) return undefined
  return `an attacker on the way to ${exposed} could sign in as anybody: use https://, or add plaintext: true`
}

/** Whether calls to a URL leave this machine without TLS. */
export function isExposed(url: string): boolean {
  const { protocol, hostname } = new URL(url)
  return protocol !== 'https:' && !isLoopbackHost(hostname.replace(/^\[|\]$/g, ''))
}

function listRule(list: readonly ProviderConfig[]): string | undefined {
  if (new Set(list.map(({ issuer }) => issuer)).size < list.length) return 'names the same issuer twice'
  if (list.filter(({ clientId }) => clientId !== undefined).length < 2) return undefined
  return 'people sign in at one provider: give only that one a clientId'
}

/** Builds a cross-field check that runs only if all individual fields are valid. */
function rule<T>(problemOf: (value: T) => string | undefined): v.RawCheckAction<unknown> {
  return v.rawCheck(({ dataset, addIssue }) => {
    const message = dataset.issues === undefined ? problemOf(dataset.value as T) : undefined
    if (message !== undefined) addIssue({ message })
  })
}

export const providers: Schema = v.pipe(
  v.union([v.pipe(v.string(), v.parseJson()), v.unknown()]),
  v.transform(value => (Array.isArray(value) ? value : [value])),
  v.array(provider),
  rule(listRule),
)

/**
 * Describes an invalid `auth.openid`, as text to follow the setting's name. Quotes only the invalid part, because the
 * whole value is long.
 *
 * @param given the value of the setting
 */
export function providerProblem({ path, message, input, type }: v.BaseIssue<unknown>, given: unknown): string {
  const isList = Array.isArray(given) || (typeof given === 'string' && given.trimStart().startsWith('['))
  const keys = (path ?? [])
    .slice(isList ? 0 : 1)
    .map(({ key }) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`))
  // Do not echo possible secrets: an unknown key may hold one, and a URL may contain a password.
  const isShown = type !== 'strict_object' && typeof input === 'string' && !mayBeSecret(input) && !input.includes('@')
  return `${keys.join('')}: ${isShown ? `${JSON.stringify(input)} ` : ''}${message}`
}
