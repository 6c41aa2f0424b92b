/** Options that several commands share, and what they mean. */
import { encodingNamed, variableText } from '@millrace/broker/text'
import type { GroupStart } from '@millrace/client'
import { readMaterial, type TlsSources } from '@millrace/credentials'
import { GROUP_FIELDS, GROUP_MEANINGS } from '@millrace/record'
import { Command, Option } from 'commander'
import { type ClusterTarget, clusterTarget } from '../cluster/cluster-target.ts'
import { DEFAULT_PORT } from '../dev/banner.ts'
import { type From, parseFrom } from '../records/start-position.ts'
import { loginFolder, loginFor } from '../sign-in/login-file.ts'
import { OpenLogin } from '../sign-in/open-login.ts'
import { CliError, describeError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { parseCount } from '../terminal/quantities.ts'
import { tokenFrom } from './token-option.ts'

/** The client addresses of `millrace dev`. */
const DEFAULT_URLS: readonly string[] = [0, 1, 2].map(at => `http://127.0.0.1:${DEFAULT_PORT + at}`)

export interface AddressFlags {
  readonly url?: string
  readonly ca?: string
}

export interface ClusterFlags extends AddressFlags {
  readonly cert?: string
  readonly certKey?: string
  readonly token?: string
}

/** Adds `--url` and `--ca`. The login commands use only these, since they accept no other credentials. */
export function addAddressOptions(command: Command): Command {
  return addToClusterGroup(command, [
    new Option('--url <URLS>', 'client addresses of nodes, separated by commas (default: those of millrace dev)').env(
      'MILLRACE_URL',
    ),
    new Option('--ca <FILE>', 'certificate of the CA of the cluster (default: the CAs that Node.js trusts)').env(
      'MILLRACE_CA',
    ),
  ])
}

/**
 * Adds the address and credential options. The private key is `--cert-key`, because `--key` and MILLRACE_KEY mean a
 * record's key.
 */
export function addClusterOptions(command: Command): Command {
  return addToClusterGroup(addAddressOptions(command), [
    new Option('--cert <FILE>', 'client certificate').env('MILLRACE_CERT'),
    new Option('--cert-key <FILE>', 'private key of the client certificate').env('MILLRACE_CERT_KEY'),
    new Option(
      '--token <TOKEN>',
      'access token from millrace tokens create; @FILE reads it from a file (default: your login)',
    ).env('MILLRACE_TOKEN'),
  ])
}

function addToClusterGroup(command: Command, options: readonly Option[]): Command {
  for (const option of options) command.addOption(option.argParser(text => variableText(text)).helpGroup('Cluster:'))
  return command
}

export interface JsonFlags extends ClusterFlags {
  readonly json?: boolean
}

/** A command that calls a cluster, and prints its answer as text or JSON. */
export function clusterCommand(name: string, description: string): Command {
  return addClusterOptions(new Command(name).description(description).addOption(jsonOption()))
}

/**
 * Builds the cluster target from the flags. An explicit token or client certificate overrides the user's login.
 *
 * @throws CliError, whose message never contains a token or key
 */
export function clusterOf(flags: ClusterFlags): ClusterTarget {
  const { urls, tls } = addressOf(flags)
  const access = tls === undefined ? {} : { tls }
  if (flags.token) return clusterTarget(urls, { ...access, token: tokenFrom(flags.token) })
  const login = flags.cert ? undefined : openLoginFor(urls)
  return clusterTarget(urls, { ...access, ...(login && { token: refusal => login.token(refusal?.refused) }) })
}

/**
 * Returns the cluster's URLs and TLS files.
 * @throws CliError if they are invalid
 */
export function addressOf({ url, ca, cert, certKey }: ClusterFlags): {
  readonly urls: readonly string[]
  readonly tls: TlsSources | undefined
} {
  const tls = checkedSources({ '--ca': ca, '--cert': cert, '--cert-key': certKey })
  return { urls: urlsFrom(url, '--url', tls === undefined ? 'http' : 'https'), tls }
}

/**
 * Opens the stored login for these URLs.
 * @returns undefined if the user has not logged in to them
 */
export function openLoginFor(urls: readonly string[]): OpenLogin | undefined {
  const folder = loginFolder()
  const login = folder === undefined ? undefined : loginFor(folder, urls)
  return login && new OpenLogin(login)
}

/**
 * Validates the TLS files.
 * @returns undefined if none is given; an empty variable counts as unset
 */
function checkedSources(
  given: Readonly<Record<'--ca' | '--cert' | '--cert-key', string | undefined>>,
): TlsSources | undefined {
  if (!Object.values(given).some(Boolean)) return undefined
  const { '--ca': ca, '--cert': cert, '--cert-key': key } = given
  const tls: TlsSources = { ...(ca && { ca }), ...(cert && { cert }), ...(key && { key }) }
  try {
    readMaterial(tls, '--')
    return tls
  } catch (error) {
    throw new CliError(describeError(error).replaceAll('--key', '--cert-key'), EXIT.usage, { cause: error })
  }
}

export function parseNode(text: string): number {
  return parseCount(text, 'NODE', 1, 65_535)
}

export function jsonOption(what: string = 'print JSON'): Option {
  return new Option('--json', what)
}

/** The `--start` option: the start position of a new consumer group. */
export function startOption(): Option {
  return new Option(
    '--start <POSITION>',
    'for a new group: earliest, latest, a time (2026-11-21T08:00:00Z) or an age (90m) (default: earliest)',
  ).argParser(text => parseFrom(text, new Date(), '--start'))
}

export function orderOption(): Option {
  const { choices, fallback } = GROUP_FIELDS.order
  const text = `${GROUP_MEANINGS.order}; it cannot change (default: ${fallback})`
  return new Option('--order <WHAT>', text).choices(choices)
}

/**
 * Converts `--start` to a consumer group's start.
 * @throws CliError for an offset, which is only meaningful within one partition
 */
export function groupStart(start: From): GroupStart {
  if (typeof start === 'string' || 'time' in start) return start
  throw new CliError('--start: an offset counts within one partition: use millrace groups seek', EXIT.usage)
}

/**
 * Parses a comma-separated list of node addresses. One node suffices to discover the others.
 *
 * @param scheme default scheme for an address such as `localhost:7070`
 */
export function urlsFrom(
  option: string | undefined,
  name: string = '--url',
  scheme: 'http' | 'https' = 'http',
): readonly string[] {
  if (option === undefined) return DEFAULT_URLS
  const urls = option.split(',').map(part => {
    // Strip user and password: they are never used, and URLs appear in error messages.
    const text = part
      .trim()
      .replace(/\/+$/, '')
      .replace(/^([^/?#]*\/\/)?[^/?#]*@/, '$1')
    return text.includes('://') ? text.replace(/^https?:/i, found => found.toLowerCase()) : `${scheme}://${text}`
  })
  for (const url of urls) {
    const protocol = URL.parse(url)?.protocol ?? ''
    if (protocol !== 'http:' && protocol !== 'https:')
      throw new CliError(`${name}: "${url}" is not a URL such as http://127.0.0.1:${DEFAULT_PORT}`, EXIT.usage)
  }
  return urls
}

/**
 * Creates the `--encoding` option.
 * @param what names the encoded input in the help text
 */
export function encodingOption(what: string): Option {
  return new Option(
    '--encoding <NAME>',
    `encoding of ${what}, such as windows-1252 or shift_jis (default: UTF-8, unless it has a byte-order mark)`,
  ).argParser(parseEncoding)
}

/** @throws CliError for an unknown encoding, with examples of valid names */
function parseEncoding(name: string): string {
  const encoding = encodingNamed(name)
  if (encoding !== undefined) return encoding
  const some = 'utf-16le, windows-1252, iso-8859-2, macintosh, windows-1251, shift_jis, gb18030 or big5'
  throw new CliError(`--encoding: "${name}" is not a name such as ${some}`, EXIT.usage)
}
