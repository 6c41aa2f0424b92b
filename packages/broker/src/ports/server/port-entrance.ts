/**
 * Authenticates a request before its body is read. An unauthenticated caller's body is discarded instead of reset,
 * since many clients read the response only after sending everything.
 */

import { MillraceError } from '@millrace/record'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import type { AccessControl } from '../../access/access-control.ts'
import type { CallAccess } from '../../access/call-access.ts'
import { EvictionPool, type UnauthenticatedConnections } from '../../access/unauthenticated-connections.ts'
import { connectionOf, remoteAddressOf, socketOf } from '../../base/support/connection.ts'
import { abortCall, isClosed, type NodeRequest, type NodeResponse } from '../../base/support/node-http.ts'
import { UnverifiedBodies, type UnverifiedBody } from './unverified-bodies.ts'

/** Limits on open unauthenticated calls, including those whose token is being verified. */
const CALLS_MAX = 2_048
const CALLS_PER_ADDRESS_MAX = 1_024
/** Maximum duration of an unauthenticated call, including the failed-login delay. */
const CALL_MS_MAX = 60_000

export class PortEntrance {
  readonly #control: AccessControl
  readonly #connections: UnauthenticatedConnections | undefined
  readonly #calls = new EvictionPool(CALLS_MAX, CALLS_PER_ADDRESS_MAX)
  readonly #known = new WeakSet<object>()
  readonly #unverified = new UnverifiedBodies()

  /** @param connections the port's unauthenticated connections; undefined if authentication is disabled */
  constructor(control: AccessControl, connections: UnauthenticatedConnections | undefined) {
    this.#control = control
    this.#connections = connections
  }

  /**
   * Authenticates a request.
   * @param answer called with the result, unless the client disconnects first. If `isKept` is false, the request body
   * was discarded and every permission check fails
   */
  enter(request: NodeRequest, response: NodeResponse, answer: (access: CallAccess, isKept: boolean) => void): void {
    let body: UnverifiedBody | undefined
    const found = this.#control.of(request, () => body?.discard())
    if (found instanceof Promise) {
      const unverified = this.#unverified.add(request)
      body = unverified
      const forget = this.#count(request, response)
      void found.then(access => {
        forget()
        const isKept = unverified.end()
        if (!isClosed(response)) answer(access, this.#settle(request, response, access, isKept))
      })
    } else answer(found, this.#settle(request, response, found, true))
  }

  /** Discards a request's body and counts the call as unauthenticated. */
  dismiss(request: NodeRequest, response: NodeResponse): void {
    request.resume()
    this.#count(request, response)
  }

  /**
   * Completes a request's authentication.
   * @returns false if its body was discarded
   */
  #settle(request: NodeRequest, response: NodeResponse, access: CallAccess, isKept: boolean): boolean {
    const { isKnown } = access
    if (isKnown) this.#markKnown(request)
    if (isKnown && isKept) return true
    // The request body is discarded, so the call must fail even if the node recognises its token by the time that the
    // handler runs.
    access.refuse(new MillraceError('THROTTLED', 'this node has only just learned who the caller is: try again'))
    this.dismiss(request, response)
    return false
  }

  #markKnown(request: NodeRequest): void {
    if (this.#connections === undefined || this.#known.has(connectionOf(request))) return
    this.#known.add(connectionOf(request))
    this.#connections.markKnown(socketOf(request) ?? {})
  }

  /**
   * Counts an unauthenticated call until it ends.
   * @returns a function that ends the count
   */
  #count(request: NodeRequest, response: NodeResponse): () => void {
    const end = (): void => abortCall(request)
    const remove = this.#calls.add(remoteAddressOf(request), end)
    const timer = setTimeout(end, CALL_MS_MAX).unref()
    const forget = (): void => {
      remove()
      clearTimeout(timer)
    }
    response.once('close', forget)
    return forget
  }
}
