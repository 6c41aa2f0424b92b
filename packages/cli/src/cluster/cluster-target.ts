/** The cluster that a command calls, and what it identifies itself with there. */
import { Credentials, readMaterial, type TlsSources } from '@millrace/credentials'
import { plainToken } from '@millrace/credentials/secret-text'

/** A function is asked before each call, so that a renewed token counts, and is told of a token that a node has refused. */
export type TokenSource = string | ((refusal?: { readonly refused: string }) => Promise<string>)

/** Who calls, and which CAs the caller trusts. */
export interface ClusterAccess<Token extends TokenSource = string> {
  readonly tls?: TlsSources
  readonly token?: Token
}

export interface ClusterTarget<Token extends TokenSource = TokenSource> {
  /** Client addresses of nodes. Any node will do: the others are found through it. */
  readonly urls: readonly string[]
  /** Without a token that comes from a function: {@link currentCredentials} has that, too. */
  readonly credentials: Credentials
  /** The same as options of the SDK. */
  readonly clientOptions: ClusterAccess<Token>
}

/** @param access default: a plain connection, or one to a server whose CA Node trusts, by nobody in particular */
export function clusterTarget<Token extends TokenSource = string>(
  urls: readonly string[],
  access: ClusterAccess<Token> = {},
): ClusterTarget<Token> {
  const { tls, token } = access
  // The SDK refuses files that no connection would use. Variables may name them for other clusters.
  const isEncrypted = urls.some(url => url.startsWith('https:'))
  return {
    urls,
    credentials: credentialsOf(tls, typeof token === 'string' ? token : undefined),
    clientOptions: { ...(tls && isEncrypted && { tls }), ...(token !== undefined && { token }) },
  }
}

/** The credentials for a call that begins now. @param refused those that a node has just refused */
export async function currentCredentials(
  { credentials, clientOptions }: ClusterTarget,
  refused?: Credentials,
): Promise<Credentials> {
  const { tls, token } = clientOptions
  const sent = refused?.headers.authorization
  const refusal = sent === undefined ? undefined : { refused: plainToken(sent) }
  return typeof token === 'function' ? credentialsOf(tls, await token(refusal)) : credentials
}

function credentialsOf(tls: TlsSources | undefined, token: string | undefined): Credentials {
  return new Credentials({ ...(tls && { material: () => readMaterial(tls) }), token: () => token })
}

/**
 * Where to call a node that the cluster names. While a cluster changes over to TLS, its nodes take both and still name
 * plain URLs. Who has given https:// URLs only must never send anything unencrypted.
 */
export function nodeUrl({ urls }: ClusterTarget, url: string): string {
  const plain = URL.parse(url)
  if (plain?.protocol !== 'http:' || !urls.every(each => each.startsWith('https:'))) return url
  const { hostname, port, pathname } = plain
  return `https://${hostname}:${port || 80}${pathname.replace(/\/$/, '')}`
}
