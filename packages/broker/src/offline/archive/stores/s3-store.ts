/** An archive in a bucket of S3 or of a compatible store. It uses only PUT, GET, ListObjectsV2 and single DELETE. */
import { hash } from 'node:crypto'
import { sleep } from '@millrace/record/real-timers'
import { AwsV4Signer } from 'aws4fetch'
import { BackupError } from '../../backup/backup-error.ts'
import { type Deadlines, exchange, type HttpResponse } from './http-exchange.ts'
import type { ObjectStore, StoredObject } from './object-store.ts'
import type { S3Credentials, S3Keys } from './s3-credentials.ts'
import { connectionFailure, errorCodeOf, type Failure, responseFailure } from './s3-failure.ts'
import type { BucketLocation } from './s3-location.ts'
import { type ListingPage, parseListing } from './s3-xml.ts'

export interface S3Timing extends Deadlines {
  /** The longest wait before the second attempt. It doubles with each further one. */
  readonly backoffMs: number
}

const TIMING: S3Timing = { idleMs: 20_000, totalMs: 600_000, backoffMs: 250 }
const ATTEMPTS_MAX = 5
/** Once a call has taken this long, it gets no third attempt. */
const RETRY_MS_MAX = 10_000

type Outcome<T> = { readonly kind: 'done'; readonly value: T } | Failure

interface Call<T> {
  /** Completes "cannot …" in a message. */
  readonly action: string
  readonly permission: string
  readonly method: 'PUT' | 'GET' | 'DELETE'
  readonly url: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  /** @returns undefined if the response is an error, or does not come from S3 */
  read(response: HttpResponse): Outcome<T> | undefined
}

export class S3Store implements ObjectStore {
  readonly address: string
  readonly #location: BucketLocation
  readonly #credentials: S3Credentials
  readonly #timing: S3Timing

  constructor(address: string, location: BucketLocation, credentials: S3Credentials, timing: S3Timing = TIMING) {
    this.address = address
    this.#location = location
    this.#credentials = credentials
    this.#timing = timing
  }

  put(name: string, body: Uint8Array, signal: AbortSignal): Promise<void> {
    return this.#call(signal, {
      action: `write ${name}`,
      permission: 's3:PutObject',
      method: 'PUT',
      url: this.#urlOf(name),
      // The signature covers this header instead of the body, so the body is hashed only once for all attempts.
      headers: { 'content-md5': hash('md5', body, 'base64'), 'content-type': 'application/octet-stream' },
      body,
      read: response => (isObjectResponse(response) ? done(undefined) : undefined),
    })
  }

  get(name: string, signal: AbortSignal): Promise<Uint8Array | undefined> {
    return this.#call<Uint8Array | undefined>(signal, {
      action: `read ${name}`,
      permission: 's3:GetObject and s3:ListBucket',
      method: 'GET',
      url: this.#urlOf(name),
      read(response) {
        if (isObjectResponse(response)) return done(response.body)
        return isNoSuchKey(response) ? done(undefined) : undefined
      },
    })
  }

  async *list(prefix: string, signal: AbortSignal): AsyncIterable<StoredObject> {
    const root = this.#location.prefix
    let token: string | undefined
    do {
      const page: ListingPage = await this.#listPage(root + prefix, token, signal)
      for (const object of page.objects) {
        signal.throwIfAborted()
        // Some stores list emptied folders, and web consoles create such entries.
        if (object.name.startsWith(root + prefix) && !object.name.endsWith('/'))
          yield { ...object, name: object.name.slice(root.length) }
      }
      token = page.nextToken
    } while (token !== undefined)
  }

  delete(name: string, signal: AbortSignal): Promise<void> {
    return this.#call(signal, {
      action: `delete ${name}`,
      permission: 's3:DeleteObject',
      method: 'DELETE',
      url: this.#urlOf(name),
      read(response) {
        const isDeleted = response.status === 204 || (response.status === 200 && response.body.length === 0)
        return isDeleted || isNoSuchKey(response) ? done(undefined) : undefined
      },
    })
  }

  #listPage(prefix: string, token: string | undefined, signal: AbortSignal): Promise<ListingPage> {
    const continuation = token === undefined ? '' : `&continuation-token=${encode(token)}`
    return this.#call<ListingPage>(signal, {
      action: 'list the objects',
      permission: 's3:ListBucket',
      method: 'GET',
      url: `${this.#location.url}?list-type=2&prefix=${encode(prefix)}${continuation}`,
      read({ status, body }) {
        if (status !== 200 || !body.includes('<ListBucketResult')) return undefined
        const page = parseListing(body.toString())
        if (page !== undefined && (token === undefined || page.nextToken !== token)) return done(page)
        return { kind: 'temporary', reason: 'the listing is incomplete: check that the store supports ListObjectsV2' }
      },
    })
  }

  #urlOf(name: string): string {
    return `${this.#location.url}/${(this.#location.prefix + name).split('/').map(encode).join('/')}`
  }

  async #call<T>(signal: AbortSignal, call: Call<T>): Promise<T> {
    const startedMs = performance.now()
    let hasChangedKeys = false
    for (let attempt = 1; ; attempt++) {
      signal.throwIfAborted()
      const outcome = await this.#attempt(call, signal)
      if (outcome.kind === 'done') return outcome.value
      signal.throwIfAborted()
      if (outcome.kind === 'keys' && !hasChangedKeys && this.#credentials.discard()) {
        hasChangedKeys = true
        continue
      }
      const message = `${this.address}: cannot ${call.action}: ${outcome.reason}`
      if (outcome.kind !== 'temporary') throw new BackupError('STORE_REFUSED', message)
      if (attempt >= ATTEMPTS_MAX || (attempt > 1 && performance.now() - startedMs > RETRY_MS_MAX))
        throw new BackupError('STORE_UNAVAILABLE', message)
      await sleep(this.#timing.backoffMs * 2 ** (attempt - 1) * (0.5 + Math.random() / 2), signal)
    }
  }

  async #attempt<T>(call: Call<T>, signal: AbortSignal): Promise<Outcome<T>> {
    const keys = await this.#keys(signal)
    if (keys === undefined)
      return { kind: 'temporary', reason: 'the credentials cannot be renewed: check the role or AWS_PROFILE' }
    const { region } = this.#location
    const { method, body, permission } = call
    const { url, headers } = await new AwsV4Signer({
      method,
      url: call.url,
      headers: { ...call.headers },
      accessKeyId: keys.accessKeyId,
      secretAccessKey: keys.secretAccessKey,
      sessionToken: keys.sessionToken ?? '',
      service: 's3',
      region,
    }).sign()
    let response: HttpResponse
    try {
      response = await exchange({ method, url, headers: Object.fromEntries(headers), body }, this.#timing, signal)
    } catch (error) {
      return connectionFailure(error, url.host)
    }
    return call.read(response) ?? responseFailure(response, { region, keys, permission, nowMs: Date.now() })
  }

  /** A cancelled call does not wait for the provider of the keys. */
  #keys(signal: AbortSignal): Promise<S3Keys | undefined> {
    const { promise, resolve, reject } = Promise.withResolvers<S3Keys | undefined>()
    const cancel = (): void => reject(signal.reason)
    signal.addEventListener('abort', cancel)
    this.#credentials.current().then(resolve, reject)
    return promise.finally(() => signal.removeEventListener('abort', cancel))
  }
}

function done<T>(value: T): Outcome<T> {
  return { kind: 'done', value }
}

/** The ETag tells S3 from a web server that answers every request with 200 and stores nothing. */
function isObjectResponse({ status, headers }: HttpResponse): boolean {
  return status === 200 && headers.etag !== undefined && !headers['content-type']?.startsWith('text/html')
}

function isNoSuchKey(response: HttpResponse): boolean {
  return response.status === 404 && errorCodeOf(response) === 'NoSuchKey'
}

/** Encodes everything but the unreserved characters of RFC 3986, as the signature does. */
function encode(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, sign => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`)
}
