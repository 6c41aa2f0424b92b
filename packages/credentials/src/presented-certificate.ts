/** The certificate that the other side of a connection has presented. */
import type { TLSSocket } from 'node:tls'
import { type CertifiedNode, certifiedClient, certifiedNode } from './certificate-names.ts'
import { presentedProblem } from './tls-problem.ts'

export type Presented =
  | { readonly type: 'none' }
  /** The certificate is untrusted, expired, or not usable for client authentication. */
  | { readonly type: 'refused'; readonly reason: string }
  | { readonly type: 'node'; readonly owner: CertifiedNode }
  | { readonly type: 'client'; readonly name: string }

export function presentedBy(
  socket: Pick<TLSSocket, 'authorized' | 'authorizationError' | 'getPeerX509Certificate'>,
): Presented {
  const certificate = socket.getPeerX509Certificate()
  if (certificate === undefined) return { type: 'none' }
  if (!socket.authorized) {
    const { authorizationError: error } = socket
    const code = error instanceof Error && 'code' in error ? String(error.code) : String(error)
    return { type: 'refused', reason: presentedProblem(code) }
  }
  const owner = certifiedNode(certificate)
  if (owner !== undefined) return { type: 'node', owner }
  const name = certifiedClient(certificate)
  if (name !== undefined) return { type: 'client', name }
  return { type: 'refused', reason: 'the client certificate has no common name, which names the identity' }
}
