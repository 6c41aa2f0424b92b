/**
 * Calls a cluster in each way that users do: with the SDK, over HTTP, and with commands and programs in processes of
 * their own. Sends the credentials that the cluster asks for, so a test reads the same with and without them.
 */
import { type Agent, type IncomingMessage, request } from 'node:http'
import type { RequestOptions } from 'node:https'
import { buffer } from 'node:stream/consumers'
import { type ClusterAccess, type ClusterTarget, clusterTarget } from '@millrace/cli'
import { type Client, type ConnectOptions, connect } from '@millrace/client'

export interface HttpOptions {
  /** Default: GET. */
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | Uint8Array
  readonly signal?: AbortSignal
}

export class ClusterUser {
  readonly #target: ClusterTarget<string>
  readonly #agent: Agent

  /**
   * @param urls of nodes
   * @param access default: none, for a cluster that does not ask who calls
   */
  constructor(urls: readonly string[], access: ClusterAccess = {}) {
    this.#target = clusterTarget(urls, access)
    this.#agent = this.#target.credentials.agent(urls[0] ?? '', { keepAlive: true })
  }

  /** Client URLs, in the order of the nodes. */
  get urls(): readonly string[] {
    return this.#target.urls
  }

  /** What `connect` needs beside the URLs. */
  get access(): ClusterAccess {
    return this.#target.clientOptions
  }

  /** The same user, who knows only one of the nodes. They are numbered from 1. */
  via(node: number): ClusterUser {
    return new ClusterUser(this.urls.slice(node - 1, node), this.#target.clientOptions)
  }

  connect(options: ConnectOptions = {}): Client {
    return connect(this.urls, { ...this.#target.clientOptions, ...options })
  }

  /**
   * Like the global `fetch`, which takes no CA. Can also set the header `Host`.
   *
   * @param target a path, for the first node, or the URL of a node
   */
  async fetch(target: string, options: HttpOptions = {}): Promise<Response> {
    const answer = await this.request(target, options)
    const content = await buffer(answer)
    return new Response(content.length === 0 ? null : content, {
      status: answer.statusCode ?? 0,
      headers: answer.headers as Record<string, string>,
    })
  }

  /** As `fetch`, but resolves with the head of the answer. */
  request(target: string, options: HttpOptions = {}): Promise<IncomingMessage> {
    const { method = 'GET', body, signal } = options
    const sent: RequestOptions = {
      method,
      headers: { ...this.#target.credentials.headers, ...options.headers },
      agent: this.#agent,
      // By default Node compares the certificate with the header `Host`. This way it takes the address.
      servername: '',
      ...(signal && { signal }),
    }
    return new Promise((resolve, reject) => {
      request(new URL(target, this.urls[0]), sent, resolve).on('error', reject).end(body)
    })
  }

  /** Variables with which `millrace` calls this cluster. */
  get env(): Readonly<Record<string, string>> {
    const { tls = {}, token } = this.#target.clientOptions
    const given = { CA: tls.ca, CERT: tls.cert, CERT_KEY: tls.key, TOKEN: token }
    const named = Object.entries(given).filter(([, value]) => value !== undefined)
    return {
      MILLRACE_URL: this.urls.join(','),
      ...Object.fromEntries(named.map(([name, value]) => [`MILLRACE_${name}`, String(value)])),
    }
  }

  /** Variables for a program that calls this cluster with the SDK. Its Node trusts the CA. */
  get programEnv(): Readonly<Record<string, string>> {
    const { MILLRACE_CA, ...others } = this.env
    return MILLRACE_CA === undefined ? others : { ...others, NODE_EXTRA_CA_CERTS: MILLRACE_CA }
  }
}
