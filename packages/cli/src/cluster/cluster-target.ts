/** The addresses of the cluster that a command calls, and the credentials for it. */
import { Credentials, readMaterial, type TlsSources } from '@millrace/credentials'
import { plainToken } from '@millrace/credentials/secret-text'

/**
 * A token, or a function that returns the current token before each call. The function is passed any token that a node
 * has just refused.
 */
export type TokenSource = string | ((refusal?: { readonly refused: string }) => Promise<string>)

/** The caller's credentials and trusted CAs. */
export interface ClusterAccess<Token extends TokenSource = string> {
  readonly tls?: TlsSources
  readonly token?: Token
}

export interface ClusterTarget<Token extends TokenSource = TokenSource> {
  /** Client addresses of nodes. Any node will do: the others are found through it. */
  readonly urls: readonly string[]
  /** The static credentials. They omit a token that a function supplies; {@link currentCredentials} includes it. */
  readonly credentials: Credentials
  /** The credentials in the form of SDK options. */
  readonly clientOptions: ClusterAccess<Token>
}

/** @param access defaults to no credentials and the CAs that Node.js trusts */
export function clusterTarget<Token extends TokenSource = string>(
  urls: readonly string[],
  access: ClusterAccess<Token> = {},
): ClusterTarget<Token> {
  const { tls, token } = access
  // Pass TLS options to the SDK only if a URL uses https. It rejects unused ones, and environment variables may have
  // set them for another cluster.
  const isEncrypted = urls.some(url => url.startsWith('https:'))
  return {
    urls,
    credentials: credentialsOf(tls, typeof token === 'string' ? token : undefined),
    clientOptions: { ...(tls && isEncrypted && { tls }), ...(token !== undefined && { token }) },
  }
}

/**
 * Returns the credentials for a new call.
 * @param refused credentials that a node has just refused
 */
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
 * Upgrades a node's advertised URL to https:// if the user gave only https:// URLs, so that nothing is sent
 * unencrypted. During a migration to TLS, nodes accept both and still advertise http://.
 */
export function nodeUrl({ urls }: ClusterTarget, url: string): string {
  const plain = URL.parse(url)
  if (plain?.protocol !== 'http:' || !urls.every(each => each.startsWith('https:'))) return url
  const { hostname, port, pathname } = plain
  return `https://${hostname}:${port || 80}${pathname.replace(/\/$/, '')}`
}
