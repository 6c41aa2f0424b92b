/**
 * Login with a browser on this machine: the authorization code flow with PKCE, whose answer comes to a loopback port (RFC 8252).
 * Any page or program can call that port, so only a request with the state of this login has an effect.
 */
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import * as oauth from 'oauth4webapi'
import { CliError } from '../terminal/cli-error.ts'
import type { Tokens } from './login-file.ts'
import { explained, newProofKey, type ProviderClient } from './provider-client.ts'
import { providerUrl } from './provider-http.ts'

const CALLBACK_PATH = '/callback'

export interface CodeFlowOptions {
  readonly scope: string
  readonly signal: AbortSignal
  /** Leads the user to the provider's page. Resolves with false to give up this flow. */
  readonly show: (page: URL) => Promise<boolean>
}

/** @returns undefined if `show` has given up. @throws CliError; the reason of `signal` */
export async function codeFlow(
  provider: ProviderClient,
  { scope, signal, show }: CodeFlowOptions,
): Promise<Tokens | undefined> {
  const { server, client, options } = provider
  if (server.authorization_endpoint === undefined)
    throw new CliError(`the provider ${server.issuer} has no page to log in: it names no authorization_endpoint`)
  const page = providerUrl(server.authorization_endpoint, provider.provider)
  const state = oauth.generateRandomState()
  const { challenge, verifier } = await newProofKey()
  using callback = await listenForCallback(state)
  const parameters = { response_type: 'code', client_id: client.client_id, redirect_uri: callback.url, scope, state }
  for (const [name, value] of Object.entries({ ...parameters, ...challenge })) page.searchParams.set(name, value)
  if (!(await show(page))) return undefined
  signal.throwIfAborted()
  const aborted = once(signal, 'abort').then(() => Promise.reject(signal.reason))
  const answer = await Promise.race([callback.answer, aborted])
  const code = await explained('the login', () => oauth.validateAuthResponse(server, client, answer, state))
  return await provider.tokens('the login', () =>
    oauth.authorizationCodeGrantRequest(server, client, oauth.None(), code, callback.url, verifier, options),
  )
}

interface Callback extends Disposable {
  readonly url: string
  /** The parameters with which the provider has sent the browser back. */
  readonly answer: Promise<URLSearchParams>
}

async function listenForCallback(state: string): Promise<Callback> {
  const { promise: answer, resolve } = Promise.withResolvers<URLSearchParams>()
  const server = createServer((request, response) => {
    const url = URL.parse(request.url ?? '', 'http://127.0.0.1')
    if (request.method !== 'GET' || url?.pathname !== CALLBACK_PATH)
      return reply(response, 404, 'There is no such page.')
    const { searchParams: parameters } = url
    if (parameters.get('state') !== state)
      return reply(response, 400, 'This page belongs to another login. Open the address that your terminal shows.')
    response.once('close', () => resolve(parameters))
    const outcome = parameters.has('error') ? 'You are not logged in.' : 'Millrace has the answer of your provider.'
    reply(response, 200, `${outcome} Close this page, and return to your terminal.`)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${CALLBACK_PATH}`,
    answer,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  }
}

function reply(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store' })
  response.end(`${text}\n`)
}
