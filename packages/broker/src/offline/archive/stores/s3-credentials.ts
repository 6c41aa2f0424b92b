/** The keys that sign S3 requests: from the `AWS_` variables, or else from AWS's provider chain if that is installed. */
import { errnoOf } from '@millrace/log-store'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import { BackupError } from '../../backup/backup-error.ts'

export interface S3Keys {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string | undefined
  readonly expiration?: Date | undefined
}

export interface S3Credentials {
  /** @returns undefined if there are no valid keys at the moment */
  current(): Promise<S3Keys | undefined>
  /**
   * Reports that the store has rejected the keys.
   * @returns whether `current` may now return others
   */
  discard(): boolean
}

/** The part of the optional package that is used. */
export interface ProviderModule {
  defaultProvider(): () => Promise<S3Keys>
}

/** Imports a package that may be missing. Bundlers leave the import alone, because its name is a parameter. */
type Loader = (name: string) => Promise<ProviderModule>

const PROVIDER_PACKAGE = '@aws-sdk/credential-provider-node'
const SET_KEYS = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY'
const REFRESH_AHEAD_MS = 300_000
const PROVIDER_MS_MAX = 30_000

/** @throws BackupError INVALID_STORE */
export async function openCredentials(
  env: NodeJS.ProcessEnv,
  load: Loader = name => import(name),
): Promise<S3Credentials> {
  const keys = keysOfVariables(env)
  if (keys !== undefined) return { current: async () => keys, discard: () => false }
  const credentials = new ProvidedCredentials(await loadProvider(load))
  if ((await credentials.current()) !== undefined) return credentials
  throw invalid(`${PROVIDER_PACKAGE} found no credentials: check the role or AWS_PROFILE, or ${SET_KEYS}`)
}

function keysOfVariables(env: NodeJS.ProcessEnv): S3Keys | undefined {
  const accessKeyId = readVariable(env, 'AWS_ACCESS_KEY_ID')
  const secretAccessKey = readVariable(env, 'AWS_SECRET_ACCESS_KEY')
  if (accessKeyId === undefined && secretAccessKey === undefined) return undefined
  if (accessKeyId === undefined) throw invalid('AWS_SECRET_ACCESS_KEY is set without AWS_ACCESS_KEY_ID: set both')
  if (secretAccessKey === undefined) throw invalid('AWS_ACCESS_KEY_ID is set without AWS_SECRET_ACCESS_KEY: set both')
  const keys = { accessKeyId, secretAccessKey, sessionToken: readVariable(env, 'AWS_SESSION_TOKEN') }
  if (!fitsHeaders(keys))
    throw invalid('AWS_ACCESS_KEY_ID and AWS_SESSION_TOKEN must be one line of ASCII text each: set them again')
  return keys
}

/** A value that was read from a file often ends with a line break. */
function readVariable(env: NodeJS.ProcessEnv, name: string): string | undefined {
  return env[name]?.trim() || undefined
}

/** The error for an invalid header would quote its value. */
function fitsHeaders({ accessKeyId, sessionToken = '' }: S3Keys): boolean {
  return /^[ -~]+$/.test(accessKeyId + sessionToken)
}

async function loadProvider(load: Loader): Promise<ProviderModule> {
  try {
    return await load(PROVIDER_PACKAGE)
  } catch (error) {
    if (errnoOf(error) !== 'ERR_MODULE_NOT_FOUND')
      throw new BackupError('INVALID_STORE', `cannot load ${PROVIDER_PACKAGE}: reinstall it, or ${SET_KEYS}`, error)
    const advice = `${SET_KEYS}, or install ${PROVIDER_PACKAGE} beside the command, for a role or a profile`
    throw invalid(`there are no credentials for S3: ${advice}`)
  }
}

/**
 * Caches the chain's keys. The chain's own cache is bypassed, because it refreshes in the background and leaves a failure as
 * an unhandled rejection, which would end the process.
 */
class ProvidedCredentials implements S3Credentials {
  readonly #module: ProviderModule
  #keys: S3Keys | undefined
  #refreshing: Promise<void> | undefined

  constructor(module: ProviderModule) {
    this.#module = module
  }

  async current(): Promise<S3Keys | undefined> {
    if (this.#remainingMs() < REFRESH_AHEAD_MS)
      this.#refreshing ??= this.#refresh().finally(() => {
        this.#refreshing = undefined
      })
    if (this.#remainingMs() < PROVIDER_MS_MAX) await this.#refreshing
    return this.#remainingMs() > 0 ? this.#keys : undefined
  }

  discard(): boolean {
    this.#keys = undefined
    return true
  }

  #remainingMs(): number {
    if (this.#keys === undefined) return 0
    return (this.#keys.expiration?.getTime() ?? Number.POSITIVE_INFINITY) - Date.now()
  }

  async #refresh(): Promise<void> {
    const late = Promise.withResolvers<undefined>()
    const timer = setTimeout(() => late.resolve(undefined), PROVIDER_MS_MAX)
    try {
      const keys = await Promise.race([this.#module.defaultProvider()(), late.promise])
      if (keys !== undefined && fitsHeaders(keys)) this.#keys = keys
    } catch {
      // The error is dropped, because it may quote the output of a credential process. Keys that are still valid stay in use.
    } finally {
      clearTimeout(timer)
    }
  }
}

function invalid(message: string): BackupError {
  return new BackupError('INVALID_STORE', message)
}
