/**
 * Login with a local browser: the OAuth authorization code flow with PKCE and a loopback redirect (RFC 8252). Any web
 * page or process can call that port, so requests without this login's `state` are rejected.
 */
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import * as oauth from 'oauth4webapi'
import { CliError, describeError, errorCodeOf } from '../terminal/cli-error.ts'
import { printable } from '../terminal/printable.ts'
import type { Tokens } from './login-file.ts'
import { explained, newProofKey, type ProviderClient } from './provider-client.ts'
import { providerUrl } from './provider-http.ts'

const DEFAULT_REDIRECT_URI = 'http://127.0.0.1/callback'
/** The cluster supplies the redirect URI, and must not be able to make the command listen beyond loopback. */
const LOOPBACK_URI = /^http:\/\/(127\.0\.0\.1|localhost|\[::1\])(?::(\d{1,5}))?(\/[\w./~-]*)?$/

export interface CodeFlowOptions {
  readonly scope: string
  /** Additional parameters of the authorization request. */
  readonly parameters?: Readonly<Record<string, string>> | undefined
  /** The redirect URI registered with the provider. If it has no port, a free one is chosen. */
  readonly redirectUri?: string | undefined
  /** Overrides the port of the OAuth redirect URI. */
  readonly port?: number | undefined
  readonly signal: AbortSignal
  /** Directs the user to the provider's login page. Resolves with false to abandon the browser login. */
  readonly show: (page: URL) => Promise<boolean>
}

/**
 * Logs in through the browser (OAuth code flow).
 * @returns undefined if the `show` callback abandoned the login
 * @throws CliError, or the abort reason of `signal`
 */
export async function codeFlow(
  provider: ProviderClient,
  { scope, parameters, redirectUri = DEFAULT_REDIRECT_URI, port, signal, show }: CodeFlowOptions,
): Promise<Tokens | undefined> {
  const { server, client } = provider
  if (server.authorization_endpoint === undefined)
    throw new CliError(`the provider ${server.issuer} has no page to log in: it names no authorization_endpoint`)
  const page = providerUrl(server.authorization_endpoint, provider.provider)
  const state = oauth.generateRandomState()
  const { challenge, verifier } = await newProofKey()
  using callback = await listenForCallback(state, redirectUri, port)
  const own = { response_type: 'code', client_id: client.client_id, redirect_uri: callback.url, scope, state }
  for (const [name, value] of Object.entries({ ...parameters, ...own, ...challenge }))
    page.searchParams.set(name, value)
  if (!(await show(page))) return undefined
  signal.throwIfAborted()
  const aborted = once(signal, 'abort').then(() => Promise.reject(signal.reason))
  const answer = await Promise.race([callback.answer, aborted])
  const code = await explained('the login', () => oauth.validateAuthResponse(server, client, answer, state))
  return await provider.tokens('the login', () =>
    oauth.authorizationCodeGrantRequest(
      server,
      client,
      oauth.None(),
      code,
      callback.url,
      verifier,
      provider.tokenOptions(),
    ),
  )
}

interface Callback extends Disposable {
  readonly url: string
  /** The query parameters of the provider's redirect. */
  readonly answer: Promise<URLSearchParams>
}

async function listenForCallback(
  state: string,
  redirectUri: string,
  chosenPort: number | undefined,
): Promise<Callback> {
  const [, host, registeredPort = 0, path = ''] = LOOPBACK_URI.exec(redirectUri) ?? []
  if (host === undefined)
    throw new CliError(`the cluster's redirectUri "${printable(redirectUri)}" is not on this machine`)
  const port = chosenPort ?? Number(registeredPort)
  const { promise: answer, resolve } = Promise.withResolvers<URLSearchParams>()
  const server = createServer((request, response) => {
    const url = URL.parse(request.url ?? '', 'http://127.0.0.1')
    if (request.method !== 'GET' || url?.pathname !== (path || '/'))
      return reply(response, 404, 'There is no such page.')
    const { searchParams: parameters } = url
    if (parameters.get('state') !== state)
      return reply(response, 400, 'This page belongs to another login. Open the address that your terminal shows.')
    response.once('close', () => resolve(parameters))
    const outcome = parameters.has('error') ? 'You are not logged in.' : 'Millrace has the answer of your provider.'
    reply(response, 200, `${outcome} Close this page, and return to your terminal.`)
  })
  await once(server.listen(port, host === '[::1]' ? '::1' : '127.0.0.1'), 'listening').catch((cause: unknown) => {
    const problem = `cannot listen on port ${port} for the provider's answer (${errorCodeOf(cause) ?? describeError(cause)})`
    throw new CliError(`${problem}: free it, name another registered one with --port, or use --device`, undefined, {
      cause,
    })
  })
  return {
    url: `http://${host}:${(server.address() as AddressInfo).port}${path}`,
    answer,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  }
}

function reply(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store' })
  response.end(`${text}\n`)
}
