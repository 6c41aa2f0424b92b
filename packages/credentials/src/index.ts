/** TLS and tokens: the credentials of callers, and their verification by nodes. Node.js only. */
export {
  type CertifiedNode,
  certifiedClient,
  certifiedCluster,
  certifiedNode,
  clusterUri,
  nodeUri,
} from './certificate-names.ts'
export { Credentials, type CredentialsOptions, type DialOptions } from './credentials.ts'
export { type Presented, presentedBy } from './presented-certificate.ts'
export { mayBeSecret, plainToken, plainWord, tokenProblem, withoutTokens } from './secret-text.ts'
export { signerKeyBytes, signerKeyFrom, signerPublicKey } from './signer-key.ts'
export {
  checkedScope,
  isWithinPrefix,
  STREAM_TOKEN_HEADER,
  STREAM_TOKEN_TTL_MS_MAX,
  type StreamScope,
} from './stream-token.ts'
export { detectTls, TlsAcceptor, type TlsAcceptorOptions } from './tls-acceptor.ts'
export { TlsFiles, type TlsFilesOptions } from './tls-files.ts'
export { certificatesIn, readMaterial, type TlsMaterial } from './tls-material.ts'
export { acceptProblem, dialProblem, presentedProblem } from './tls-problem.ts'
export type { TlsSources } from './tls-sources.ts'
export { hashToken, looksLikeToken, newToken } from './tokens.ts'
