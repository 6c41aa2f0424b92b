/** The provider as a test sees it: a server on loopback, and the controls to make it misbehave. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo, Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import type { DeviceFlow } from './device-flow.ts'
import { type Endpoint, Endpoints, ROUTES } from './endpoints.ts'
import type { Claims } from './jwt.ts'
import { type Algorithm, type KeySet, newKey } from './keys.ts'
import { type Answer, json, OAuthError, Parameters, page } from './messages.ts'
import { type ProviderSettings, Realm, type TokenOptions, withDefaults } from './realm.ts'
import type { Sessions } from './sessions.ts'

const HOST = '127.0.0.1'

/** The first settings, and what cannot change later. */
export interface ProviderOptions extends Partial<ProviderSettings> {
  /** The issuer's path, such as `/realms/company` or `/`. Default: none. */
  readonly path?: string
  /** Default: a free one. */
  readonly port?: number
  /** Algorithm of the first signing key. Default: ES256. */
  readonly alg?: Algorithm
  /** Serves HTTPS with these, as PEM. The certificate must name 127.0.0.1. */
  readonly tls?: { readonly cert: string; readonly key: string }
}

/**
 * How a provider is away. `refuse` closes the port, which another process could then take; `reset` keeps the port and
 * cuts each request off; `hang` never answers; `error` answers 500; `garbage` answers 200 with a web page.
 */
export type Outage = 'refuse' | 'reset' | 'hang' | 'error' | 'garbage'

/** A running provider. Close it, or hold it with `await using`. */
export class TestProvider implements AsyncDisposable {
  /** Exactly the claim `iss`. */
  readonly issuer: string
  /** Changes count from the next request or token on. */
  readonly settings: ProviderSettings
  readonly keys: KeySet
  readonly sessions: Pick<Sessions, 'count' | 'endAll'>
  readonly devices: Pick<DeviceFlow, 'approve' | 'deny' | 'expire' | 'slowDown' | 'pollErrors'>
  /** How many requests have arrived at each endpoint, also during an outage. */
  readonly requests: Record<Endpoint, number> = {
    discovery: 0,
    keys: 0,
    authorize: 0,
    token: 0,
    device: 0,
    verify: 0,
    revoke: 0,
    logout: 0,
  }
  readonly #server: Server
  readonly #port: number
  readonly #realm: Realm
  readonly #endpoints: Endpoints
  readonly #sockets = new Set<Socket>()
  readonly #hanging = new Set<ServerResponse>()
  #outage: Outage | undefined

  static async start(options: ProviderOptions = {}): Promise<TestProvider> {
    const server = options.tls === undefined ? createServer() : createTlsServer(options.tls)
    // An idle connection stays open, so that no client sends a request into one that is just being closed.
    server.keepAliveTimeout = 0
    await once(server.listen(options.port ?? 0, HOST), 'listening')
    return new TestProvider(server, options)
  }

  private constructor(server: Server, { path = '', port: _, alg, tls, ...settings }: ProviderOptions) {
    this.#server = server
    this.#port = (server.address() as AddressInfo).port
    this.issuer = `${tls === undefined ? 'http' : 'https'}://${HOST}:${this.#port}${path}`
    this.settings = withDefaults(settings)
    this.#realm = new Realm(this.issuer, this.settings, newKey(alg))
    this.#endpoints = new Endpoints(this.#realm)
    this.keys = this.#realm.keys
    this.sessions = this.#endpoints.sessions
    this.devices = this.#endpoints.devices
    server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket)
      socket.once('close', () => this.#sockets.delete(socket))
    })
    server.on('request', (request: IncomingMessage, response: ServerResponse) => {
      // A body fails only if its client has left. A fault in `#serve` is an unhandled rejection, which fails the test.
      void text(request).then(
        body => this.#serve(request, body, response),
        () => response.destroy(),
      )
    })
  }

  /** The address of an endpoint; `urlOf('keys')` is the JWKS. */
  urlOf(endpoint: Endpoint): string {
    return this.#endpoints.urlOf(endpoint)
  }

  /** The name of an account in Millrace. */
  account(sub: string = 'ada'): string {
    return `${this.issuer}#${sub}`
  }

  /** An access token without any flow, for `sub: 'ada'`. `claims` override the standard ones; `undefined` removes one. */
  token(claims: Claims = {}, options: TokenOptions = {}): string {
    return this.#realm.token({ sub: 'ada', ...claims }, options)
  }

  /** Registers the address of a page as a redirect URI of a client, and its origin for CORS. */
  allowPage(address: string, clientId: string = 'millrace'): void {
    const client = this.#realm.client(clientId)
    const redirectUris = [...(client.redirectUris ?? []), address]
    const origins = [...(client.origins ?? []), new URL(address).origin]
    this.settings.clients = { ...this.settings.clients, [clientId]: { ...client, redirectUris, origins } }
  }

  /** Fails all requests until `comeBack`. Keys, sessions and `token` keep working. */
  async goAway(outage: Outage = 'reset'): Promise<void> {
    this.#outage = outage
    await (outage === 'refuse' ? this.close() : this.#listen())
  }

  /** Answers again, on the same port. Requests that hang are cut off. */
  async comeBack(): Promise<void> {
    this.#outage = undefined
    for (const response of this.#hanging) response.destroy()
    this.#hanging.clear()
    await this.#listen()
  }

  /** Closes the port and all connections. May be called twice. */
  async close(): Promise<void> {
    if (!this.#server.listening) return
    const closed = once(this.#server.close(), 'close')
    for (const socket of this.#sockets) socket.destroy()
    await closed
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #listen(): Promise<void> {
    if (!this.#server.listening) await once(this.#server.listen(this.#port, HOST), 'listening')
  }

  #serve(request: IncomingMessage, body: string, response: ServerResponse): void {
    const url = new URL(new URL(this.issuer).origin + request.url)
    const endpoint = (Object.keys(ROUTES) as Endpoint[]).find(name => this.urlOf(name) === url.origin + url.pathname)
    if (endpoint !== undefined && request.method !== 'OPTIONS') this.requests[endpoint]++
    if (this.#outage === 'hang') this.#hanging.add(response.once('close', () => this.#hanging.delete(response)))
    else if (this.#outage === 'reset') response.destroy()
    else {
      const answer = this.#answer(endpoint, request, url.search, body)
      response.writeHead(answer.status, { 'cache-control': 'no-store', ...this.#cors(request), ...answer.headers })
      response.end(answer.body)
    }
  }

  #answer(
    endpoint: Endpoint | undefined,
    { method = '', headers }: IncomingMessage,
    query: string,
    body: string,
  ): Answer {
    if (this.#outage === 'error') return { ...page('Internal error'), status: 500 }
    if (this.#outage === 'garbage') return page('Down for maintenance')
    if (endpoint === undefined) return { ...page('Not found'), status: 404 }
    if (method === 'OPTIONS') return { status: 204, headers: {}, body: '' }
    const { authorization } = headers
    try {
      if (!ROUTES[endpoint].methods.includes(method))
        throw new OAuthError('invalid_request', `${method} is not allowed`, 405)
      if (method === 'POST' && !headers['content-type']?.startsWith('application/x-www-form-urlencoded'))
        throw new OAuthError('invalid_request', 'the body must be a form')
      return this.#endpoints.answer(endpoint, {
        query: new Parameters(query),
        form: new Parameters(body),
        authorization,
      })
    } catch (error) {
      if (!(error instanceof OAuthError)) throw error
      const answer = json({ error: error.code, error_description: error.message }, error.status)
      const needsChallenge = error.code === 'invalid_client' && authorization !== undefined
      return needsChallenge
        ? { ...answer, headers: { ...answer.headers, 'www-authenticate': 'Basic realm="test"' } }
        : answer
    }
  }

  #cors({ headers: { origin } }: IncomingMessage): Record<string, string> {
    if (origin === undefined || !Object.values(this.settings.clients).some(client => client.origins?.includes(origin)))
      return {}
    return { 'access-control-allow-origin': origin, 'access-control-allow-headers': 'authorization, content-type' }
  }
}
