/** Parses the client's authentication message for each SASL mechanism. */

export const MECHANISMS: readonly string[] = ['PLAIN', 'OAUTHBEARER']
/** Maximum size of a SASL request: an OpenID token of 16,000 characters, plus request header and extensions. */
export const LOGIN_BYTES_MAX = 20_480

export interface LoginMessage {
  /** The client's token, or '' if it sent none. */
  readonly token: string
  /** The OAUTHBEARER authorization identity that the client wants to act as; '' for the token's owner. */
  readonly actsAs: string
}

/** Matches a GS2 header (RFC 5801) with an authorization identity. kafkajs puts a quotation mark before `a=`. */
const NAMED_HEADER = /^[ny],"?a=(.*),$/s

/**
 * PLAIN (RFC 4616) carries two names, which are ignored, and the token as password. OAUTHBEARER (RFC 7628) carries a
 * header and key-value pairs. Unknown pairs, which Kafka calls extensions, must be ignored.
 */
export function readLogin(mechanism: string, bytes: Uint8Array): LoginMessage {
  const text = Buffer.from(bytes.subarray(0, LOGIN_BYTES_MAX)).toString()
  if (mechanism === 'PLAIN') return { token: text.split('\0')[2] ?? '', actsAs: '' }
  const parts = text.split('\x01')
  const auth = parts.find(part => /^auth=Bearer /i.test(part)) ?? ''
  const escaped = NAMED_HEADER.exec(parts[0]!)?.[1] ?? ''
  return {
    token: auth.slice(auth.lastIndexOf(' ') + 1),
    actsAs: escaped.replaceAll('=2C', ',').replaceAll('=3D', '='),
  }
}
