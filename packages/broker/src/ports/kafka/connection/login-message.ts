/** What a client sends to log in, for each SASL mechanism. */

export const MECHANISMS: readonly string[] = ['PLAIN', 'OAUTHBEARER']
/** A token of a provider has up to 16,000 characters. The rest is for the head of the request, and for extensions. */
export const LOGIN_BYTES_MAX = 20_480

export interface LoginMessage {
  /** '': there is none. */
  readonly token: string
  /** The authorization identity of OAUTHBEARER: as whom the client wants to act. '': as the owner of the token. */
  readonly actsAs: string
}

/** The GS2 header of RFC 5801, with a name. kafkajs puts a quotation mark before it. */
const NAMED_HEADER = /^[ny],"?a=(.*),$/s

/**
 * PLAIN (RFC 4616) has two names, which do not count here, and the password. OAUTHBEARER (RFC 7628) has a header and pairs of
 * keys and values. Pairs other than `auth`, which Kafka calls extensions, must be ignored where they are not known.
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
