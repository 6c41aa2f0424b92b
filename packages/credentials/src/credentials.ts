/**
 * Credentials for outgoing connections: trusted CAs, a certificate and a token. Used by the SDK, the CLI and
 * node-to-node calls. They are reread for each connection, so renewed files and tokens take effect.
 */
import { X509Certificate } from 'node:crypto'
import { Agent, type AgentOptions } from 'node:http'
import type { SecureClientSessionOptions } from 'node:http2'
import { Agent as SecureAgent } from 'node:https'
import { isIP } from 'node:net'
import type { Duplex } from 'node:stream'
import { checkServerIdentity, connect, type PeerCertificate } from 'node:tls'
import { type CertifiedNode, certifiedNode } from './certificate-names.ts'
import type { TlsMaterial } from './tls-material.ts'

export interface CredentialsOptions {
  /** Returns the TLS material. Default: Node's trusted CAs and no client certificate. */
  readonly material?: () => TlsMaterial
  readonly token?: () => string | undefined
  /**
   * The node that the server's certificate must identify. By default the certificate must match the URL's host name.
   */
  readonly node?: CertifiedNode
}

/** Options for `tls.connect` and the APIs built on it. */
export interface DialOptions extends TlsMaterial {
  readonly checkServerIdentity: (host: string, certificate: PeerCertificate) => Error | undefined
}

export class Credentials {
  readonly #options: CredentialsOptions

  constructor(options: CredentialsOptions = {}) {
    this.#options = options
  }

  /** Returns credentials that verify the server by the node id in its certificate instead of by host name. */
  forNode(node: CertifiedNode): Credentials {
    return new Credentials({ ...this.#options, node })
  }

  /** @throws Error naming a file that cannot be used */
  get dialOptions(): DialOptions {
    const { material, node } = this.#options
    const check = node === undefined ? checkServerIdentity : (_: string, peer: PeerCertificate) => checkNode(node, peer)
    return { ...material?.(), checkServerIdentity: check }
  }

  /** The authorization header for each request, if there is a token. */
  get headers(): Readonly<Record<string, string>> {
    const token = this.#options.token?.()
    return token === undefined ? {} : { authorization: `Bearer ${token}` }
  }

  /** Options for `http2.connect`. Each new connection rereads the credentials. */
  http2Options(url: string): Pick<SecureClientSessionOptions, 'createConnection'> {
    if (!url.startsWith('https:')) return {}
    const { hostname, port } = new URL(url)
    // Strip the brackets around an IPv6 address.
    const host = hostname.replace(/^\[|\]$/g, '')
    const target = { host, port: Number(port || 443), ...(isIP(host) === 0 && { servername: host }) }
    return { createConnection: () => connect({ ...target, ...this.dialOptions, ALPNProtocols: ['h2'] }) }
  }

  /** Creates an HTTP/1.1 agent for a URL. */
  agent(url: string, options: AgentOptions = {}): Agent {
    if (!url.startsWith('https:')) return new Agent(options)
    const agent = new SecureAgent(options)
    const connect = agent.createConnection.bind(agent)
    agent.createConnection = (given, callback): Duplex | null | undefined =>
      connect({ ...given, ...this.dialOptions }, callback)
    return agent
  }
}

function checkNode(expected: CertifiedNode, { raw }: PeerCertificate): Error | undefined {
  const found = certifiedNode(new X509Certificate(raw))
  if (found?.clusterId === expected.clusterId && found.node === expected.node) return undefined
  const owner = found === undefined ? 'no node' : `node ${found.node} of cluster ${found.clusterId}`
  const wanted = `node ${expected.node} of cluster ${expected.clusterId}`
  const message = `the certificate there belongs to ${owner}, not to ${wanted}: check addresses, tls.cert and millrace certs create-node`
  return Object.assign(new Error(message), { code: WRONG_NODE })
}

/** Error code for a server certificate that does not identify the expected node. */
export const WRONG_NODE = 'MILLRACE_WRONG_NODE'
