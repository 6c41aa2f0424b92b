/** Creates certificates for clusters that have no PKI of their own. */
export {
  type Authority,
  createAuthority,
  createClientCertificate,
  createNodeCertificate,
  type Issued,
  type NodeSubject,
  openAuthority,
} from './certificates.ts'
