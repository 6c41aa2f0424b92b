/** The device flow (RFC 8628). A request is pending until a test decides it, or a browser visits its address. */
import { randomInt } from 'node:crypto'
import { type Answer, escaped, json, OAuthError, type Parameters, page, randomCode, signInForm } from './messages.ts'
import type { Realm } from './realm.ts'
import type { Sessions } from './sessions.ts'

const LETTERS = 'BCDFGHJKLMNPQRSTVWXZ'
/** What `slow_down` adds to the interval. */
const SLOW_DOWN_MS = 5000
/** Timers may fire slightly early by the wall clock. */
const POLL_SLACK_MS = 50

interface DeviceRequest {
  readonly deviceCode: string
  readonly userCode: string
  readonly clientId: string
  readonly scope: string | undefined
  endMs: number
  intervalMs: number
  lastPollMs: number
  decision: { readonly user: string } | 'deny' | undefined
}

/** The methods for tests take the code that the user sees; without one, they mean the newest request. */
export class DeviceFlow {
  /** The errors that polls were answered with, oldest first: `authorization_pending`, `slow_down`, … */
  readonly pollErrors: string[] = []
  readonly #realm: Realm
  readonly #sessions: Sessions
  readonly #requests = new Set<DeviceRequest>()

  constructor(realm: Realm, sessions: Sessions) {
    this.#realm = realm
    this.#sessions = sessions
  }

  /** Signs `user` in; by default the first of the users. */
  approve(userCode?: string, user: string = Object.keys(this.#realm.settings.users)[0] ?? ''): void {
    this.#find(userCode).decision = { user }
  }

  deny(userCode?: string): void {
    this.#find(userCode).decision = 'deny'
  }

  expire(userCode?: string): void {
    this.#find(userCode).endMs = Number.NEGATIVE_INFINITY
  }

  /** Answers the next poll with `slow_down`, as if it had come too early. */
  slowDown(userCode?: string): void {
    this.#find(userCode).lastPollMs = Number.POSITIVE_INFINITY
  }

  /** Answers a device that asks for a code. */
  begin(clientId: string, form: Parameters, verificationUri: string): Answer {
    const { deviceIntervalSeconds, deviceLifetimeSeconds } = this.#realm.settings
    const request: DeviceRequest = {
      deviceCode: randomCode(),
      userCode: 'XXXX-XXXX'.replace(/X/g, () => LETTERS.charAt(randomInt(LETTERS.length))),
      clientId,
      scope: form.optional('scope'),
      endMs: this.#realm.nowMs() + deviceLifetimeSeconds * 1000,
      intervalMs: deviceIntervalSeconds * 1000,
      lastPollMs: Number.NEGATIVE_INFINITY,
      decision: undefined,
    }
    this.#requests.add(request)
    return json({
      device_code: request.deviceCode,
      user_code: request.userCode,
      verification_uri: verificationUri,
      verification_uri_complete: `${verificationUri}?user_code=${request.userCode}`,
      expires_in: deviceLifetimeSeconds,
      interval: deviceIntervalSeconds,
    })
  }

  /** Answers a browser, as `signIn` of the settings says. */
  verify(query: Parameters, form: Parameters): Answer {
    const { signIn } = this.#realm.settings
    const userCode = form.optional('user_code') ?? query.optional('user_code')
    if (userCode === undefined || (signIn === 'form' && form.optional('decision') === undefined))
      return signInForm(`<label>Code <input name="user_code" value="${escaped(userCode ?? '')}"></label>`)
    const isDenied = signIn === 'deny' || form.optional('decision') === 'deny'
    if (isDenied) this.deny(userCode)
    else this.approve(userCode, signIn === 'form' ? form.required('user') : signIn.user)
    return page(isDenied ? 'Denied' : 'Signed in')
  }

  /** Answers a device that asks for its tokens. */
  poll(clientId: string, form: Parameters): Answer {
    const deviceCode = form.required('device_code')
    const request = [...this.#requests].find(other => other.deviceCode === deviceCode)
    if (request?.clientId !== clientId) throw this.#pollError('invalid_grant', 'the device code is unknown')
    const nowMs = this.#realm.nowMs()
    if (nowMs >= request.endMs) throw this.#pollError('expired_token', 'the device code has expired')
    const isEarly = nowMs + POLL_SLACK_MS < request.lastPollMs + request.intervalMs
    request.lastPollMs = nowMs
    if (isEarly) {
      request.intervalMs += SLOW_DOWN_MS
      throw this.#pollError('slow_down', 'the device polls too often')
    }
    if (request.decision === undefined) throw this.#pollError('authorization_pending', 'the user has not decided yet')
    this.#requests.delete(request)
    if (request.decision === 'deny') throw this.#pollError('access_denied', 'the user has denied the request')
    return this.#sessions.issue({ user: request.decision.user, clientId, scope: request.scope })
  }

  #pollError(code: string, description: string): OAuthError {
    this.pollErrors.push(code)
    return new OAuthError(code, description)
  }

  #find(userCode: string | undefined): DeviceRequest {
    const request = [...this.#requests].findLast(other => userCode === undefined || other.userCode === userCode)
    if (request === undefined) throw new OAuthError('invalid_request', 'no device waits with this code')
    return request
  }
}
