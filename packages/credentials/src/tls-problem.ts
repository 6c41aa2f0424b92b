/** Explains why a TLS connection failed, or a certificate was refused, and what to do. */
import { WRONG_NODE } from './credentials.ts'

const UNKNOWN_CA: ReadonlySet<string> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'CERT_SIGNATURE_FAILURE',
  'CERT_UNTRUSTED',
  'INVALID_CA',
])

/**
 * Explains a TLS connection failure to the dialling side.
 *
 * @returns undefined if the error is unrelated to TLS
 */
export function dialProblem(reason: unknown): string | undefined {
  // Limit the depth, because a cause chain may be cyclic.
  for (let error = reason, depth = 0; error instanceof Error && depth < 8; error = error.cause, depth++) {
    const found = problemOf(error)
    if (found !== undefined) return found
  }
  return undefined
}

function problemOf(error: Error): string | undefined {
  const code = codeOf(error)
  const text = `${code} ${error.message}`
  if (code === WRONG_NODE) return error.message
  if (UNKNOWN_CA.has(code)) {
    return 'the certificate of the server is signed by a CA that is not trusted here: name the file with the certificate of its CA (tls.ca, --ca)'
  }
  if (code === 'CERT_HAS_EXPIRED') return 'the certificate of the server has expired: it has to be renewed there'
  if (code === 'CERT_NOT_YET_VALID') {
    return 'the certificate of the server is not valid yet: compare the clocks of both machines'
  }
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const { host, cert } = error as { host?: string; cert?: { subjectaltname?: string } }
    const names = cert?.subjectaltname?.replaceAll(/IP Address:|DNS:|URI:[^,]*, /g, '') ?? 'other hosts'
    return `the certificate of the server is for ${names}, not for ${host}: use one of these names, or make a certificate with this one`
  }
  if (/WRONG_VERSION_NUMBER|wrong version number|PACKET_LENGTH_TOO_LONG/i.test(text)) {
    return 'the server does not speak TLS: use http:// instead of https://, or set tls.cert there'
  }
  if (/before secure TLS connection was established/.test(text)) {
    return 'the server ended the connection before it was encrypted: it is stopping or overloaded, or does not speak TLS'
  }
  if (/ALERT_(?:UNKNOWN_CA|BAD_CERTIFICATE|CERTIFICATE_UNKNOWN|CERTIFICATE_EXPIRED|CERTIFICATE_REQUIRED)/i.test(text)) {
    return 'the server refuses the certificate of this side: its log says why'
  }
  return undefined
}

/** Explains a client's failed handshake for the server's log. */
export function acceptProblem(error: Error): string {
  const code = codeOf(error)
  if (/ALERT_(?:UNKNOWN_CA|BAD_CERTIFICATE|CERTIFICATE_UNKNOWN|CERTIFICATE_EXPIRED)/.test(code)) {
    return 'the caller does not accept the certificate of this node: it needs the certificate of the CA (tls.ca, --ca), and a host name that the certificate has'
  }
  if (/UNSUPPORTED_PROTOCOL|VERSION_TOO_LOW|ALERT_PROTOCOL_VERSION/.test(code))
    return 'the caller does not support TLS 1.2 or later'
  if (/NO_SHARED_CIPHER|NO_SUITABLE|NO_APPLICATION_PROTOCOL|HANDSHAKE_FAILURE/.test(code)) {
    return 'the caller and this node have no protocol or cipher in common'
  }
  if (code === 'ERR_TLS_HANDSHAKE_TIMEOUT') return 'the caller did not finish the handshake in time'
  if (code === 'ECONNRESET' || code === 'EPIPE') return 'the caller ended the connection during the handshake'
  return `the handshake failed (${code})`
}

/**
 * Explains why a client certificate was rejected.
 *
 * @param code the socket's `authorizationError`
 */
export function presentedProblem(code: string): string {
  if (code === 'CERT_HAS_EXPIRED') return 'the client certificate has expired: renew it'
  if (code === 'CERT_NOT_YET_VALID')
    return 'the client certificate is not valid yet: compare the clocks of both machines'
  if (UNKNOWN_CA.has(code)) return 'the client certificate is not signed by a CA in tls.ca'
  if (code === 'INVALID_PURPOSE') return 'the certificate is not for clients (extended key usage clientAuth)'
  return `the client certificate cannot be used (${code})`
}

function codeOf(error: Error): string {
  return 'code' in error && typeof error.code === 'string' ? error.code : ''
}
