/**
 * Stores logins in one private file per cluster. Files are replaced atomically, so reading needs no lock. Every command
 * loads this module, so it must not import the OAuth client.
 */
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { access, constants, mkdir, open, rename, rm } from 'node:fs/promises'
import { isAbsolute, join, resolve } from 'node:path'
import { CliError, describeError, errorCodeOf } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

/** TLS trust settings for requests to an OpenID provider. */
export interface ProviderTrust {
  /** A CA certificate in PEM, trusted in addition to Node's default CAs. */
  readonly ca?: string | undefined
  /** Whether http:// URLs are allowed for hosts other than this machine. */
  readonly plaintext: boolean
}

/** The provider settings needed to refresh and revoke tokens. */
export interface Provider extends ProviderTrust {
  readonly issuer: string
  readonly clientId: string
  readonly tokenUrl: string
  readonly revocationUrl?: string | undefined
  /** The `resource` parameter (RFC 8707), sent with every token request. */
  readonly resource?: string | undefined
}

/** A login's OAuth tokens. Times are on this machine's clock. */
export interface Tokens {
  readonly accessToken: string
  /** Absent if the provider issued no refresh token, or has ended the session. */
  readonly refreshToken?: string | undefined
  /** When the access token should be renewed. */
  readonly renewTimeMs: number
  /** Time from which the access token is too close to expiry to start a call. */
  readonly endTimeMs: number
}

export interface Login {
  /** The addresses for which the user has logged in, as {@link canonicalUrl} writes them. */
  readonly urls: readonly string[]
  readonly provider: Provider
  readonly tokens: Tokens
}

export interface StoredLogin extends Login {
  readonly file: string
}

const FORMAT = 1

/** @returns undefined if the environment names no home or configuration folder */
export function loginFolder(
  env: NodeJS.ProcessEnv = process.env,
  platform: NodeJS.Platform = process.platform,
): string | undefined {
  const { MILLRACE_LOGIN_DIR: chosen, XDG_CONFIG_HOME: config, LOCALAPPDATA: local, HOME: home } = env
  if (chosen) return resolve(chosen)
  const ours = join('millrace', 'logins')
  if (config !== undefined && isAbsolute(config)) return join(config, ours)
  // Avoid APPDATA, which Windows copies to the user's other machines.
  if (platform === 'win32') return local ? join(local, ours) : undefined
  if (home === undefined || !isAbsolute(home)) return undefined
  return join(home, platform === 'darwin' ? 'Library/Application Support' : '.config', ours)
}

/** Normalises a URL for comparison. Scheme, host, port and path are all significant. */
export function canonicalUrl(url: string): string {
  return new URL(url).href.replace(/\/+$/, '')
}

/**
 * Returns the login files that cover at least one of these URLs. An unreadable file is included only if its name
 * matches exactly these URLs, so that it cannot break commands for other clusters.
 *
 * @throws if the folder exists but cannot be read
 */
export function loginFilesAt(folder: string, urls: readonly string[]): string[] {
  const isWanted = (file: string): boolean => {
    try {
      const known = readLogin(file)?.urls ?? []
      return urls.some(url => known.includes(canonicalUrl(url)))
    } catch (error) {
      if (!(error instanceof CliError)) throw error
      return file === fileOf(folder, urls)
    }
  }
  return namesIn(folder)
    .filter(name => /^login-\w+\.json$/.test(name))
    .map(name => join(folder, name))
    .filter(isWanted)
}

/**
 * The login whose token may be sent to all of these addresses.
 *
 * @throws CliError if there is a login for only some of them
 */
export function loginFor(folder: string, urls: readonly string[]): StoredLogin | undefined {
  let file: string | undefined
  try {
    file = loginFilesAt(folder, urls)[0]
  } catch (error) {
    // Ignore file system errors: most users never log in, and their home folder may be inaccessible.
    if (errorCodeOf(error) === undefined) throw error
  }
  const login = file === undefined ? undefined : readLogin(file)
  if (login === undefined) return undefined
  const others = urls.filter(url => !login.urls.includes(canonicalUrl(url)))
  if (others.length === 0) return login
  const problem = `you have logged in for ${login.urls.join(', ')}, and not for ${others.join(', ')}`
  throw new CliError(`--url: ${problem}: run millrace login with all of these addresses`, EXIT.usage)
}

/**
 * Creates the login folder, and returns the path of the login file for these URLs.
 * @throws CliError if the folder is unusable
 */
export async function prepareLoginFile(folder: string, urls: readonly string[]): Promise<string> {
  try {
    // An existing folder keeps its permissions, since it may be shared.
    await mkdir(folder, { recursive: true, mode: 0o700 })
    await access(folder, constants.R_OK | constants.W_OK)
  } catch (cause) {
    const message = `cannot keep a login: ${describeError(cause)}; MILLRACE_LOGIN_DIR names another folder`
    throw new CliError(message, EXIT.failed, { cause })
  }
  return fileOf(folder, urls)
}

function fileOf(folder: string, urls: readonly string[]): string {
  const hash = createHash('sha256').update(urls.map(canonicalUrl).sort().join()).digest('hex')
  return join(folder, `login-${hash.slice(0, 16)}.json`)
}

/** Replaces a login file atomically. The caller must hold the file's lock. */
export async function writeLogin({ file, urls, provider, tokens }: StoredLogin): Promise<void> {
  const next = `${file}.next`
  await rm(next, { force: true })
  {
    await using handle = await open(next, 'wx', 0o600)
    await handle.writeFile(`${JSON.stringify({ format: FORMAT, urls, provider, tokens }, undefined, 2)}\n`)
    await handle.sync()
  }
  await rename(next, file)
}

/** Deletes a login file. The caller must hold the file's lock. */
export async function removeLogin(file: string): Promise<void> {
  for (const path of [`${file}.next`, file]) await rm(path, { force: true })
}

/**
 * @returns undefined if the file does not exist
 * @throws CliError if it is unreadable or damaged
 */
export function readLogin(file: string): StoredLogin | undefined {
  try {
    const { format, urls, provider, tokens } = JSON.parse(readFileSync(file, 'utf8')) as Login & { format: unknown }
    const isWhole =
      Array.isArray(urls) && [provider.tokenUrl, tokens.accessToken].every(each => typeof each === 'string')
    if (format === FORMAT && isWhole) return { file, urls, provider, tokens }
  } catch (error) {
    const code = errorCodeOf(error)
    if (code === 'ENOENT') return undefined
    // Drop the original error: a JSON syntax error would quote the file's tokens.
    throw unreadable(file, code ?? 'it is damaged')
  }
  throw unreadable(file, 'it is damaged, or of a newer version')
}

function unreadable(file: string, reason: string): CliError {
  return new CliError(`the login in ${file} cannot be read (${reason}): run millrace login`)
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder)
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes(errorCodeOf(error) ?? '')) return []
    throw error
  }
}
