/**
 * TLS state of a running node: its hot-reloaded certificate files, its credentials for calling other nodes, and the
 * choice between http and https URLs.
 */
import { X509Certificate } from 'node:crypto'
import { type CertifiedNode, Credentials, certifiedNode, nodeUri, readMaterial, TlsFiles } from '@millrace/credentials'
import { clearInterval, setInterval, wallMs } from '@millrace/record/real-timers'
import type { Logger } from 'pino'
import { StartError } from '../support/start-error.ts'
import { certificateProblem } from './certificate-end.ts'
import type { NodeConfig, TlsConfig, TlsMode } from './node-config.ts'

const DAY_MS = 86_400_000

/** The cluster and node that a data folder belongs to. */
interface Identity {
  readonly clusterId: string
  readonly nodeId: number
}

type Log = Pick<Logger, 'info' | 'warn'>

export class NodeTls {
  readonly mode: TlsMode
  readonly files: TlsFiles
  /** Trusts `tls.ca`, and presents the certificate of this node. */
  readonly credentials: Credentials
  readonly #owner: CertifiedNode
  readonly #log: Log
  readonly #timer: NodeJS.Timeout

  private constructor({ cert, key, ca, mode }: TlsConfig, owner: CertifiedNode, log: Log) {
    const check = (certificate: X509Certificate): void => checkOwner(certificate, owner)
    const onProblem = (reason: string): void => {
      log.warn({ reason }, 'the TLS files have changed and cannot be used: the previous ones stay in use')
    }
    const onRenewed = (validUntil: Date): void => log.info({ validUntil }, 'the TLS files were renewed')
    this.files = new TlsFiles({ cert, key, ca }, { check, onProblem, onRenewed })
    this.credentials = new Credentials({ material: () => this.files.material })
    this.mode = mode
    this.#owner = owner
    this.#log = log
    this.#timer = setInterval(() => this.#warnOfExpiry(), DAY_MS)
    this.#timer.unref()
    this.#warnOfExpiry()
  }

  /**
   * @param identity this node's identity, which the certificate must name
   * @returns undefined if `tls.cert` is unset
   * @throws StartError CONFIG_INVALID for unusable files, IDENTITY_MISMATCH for another node's certificate
   */
  static open({ tls }: Pick<NodeConfig, 'tls'>, identity: Identity, log: Log): NodeTls | undefined {
    if (tls.cert === '') return undefined
    const owner = { clusterId: identity.clusterId, node: identity.nodeId }
    return asStartError(() => new NodeTls(tls, owner, log))
  }

  get certificateEndMs(): number {
    return this.files.certificate.validToDate.getTime()
  }

  /** Why the certificate has to be renewed; undefined as long as it is valid for more than 30 days. */
  get problem(): string | undefined {
    return certificateProblem(this.files.certificate.validToDate, wallMs())
  }

  /** Returns a node's URL with the scheme to advertise, so that operators only change `tls.mode` and not the URLs. */
  advertisedUrl(url: string): string {
    return this.mode === 'require' ? secureUrl(url) : url
  }

  /** Credentials for calling another node of the cluster. They verify that the peer's certificate names that node. */
  credentialsFor(node: number): Credentials {
    return this.credentials.forNode({ clusterId: this.#owner.clusterId, node })
  }

  /** The URL at which this node calls another one. */
  dialledUrl(url: string): string {
    return this.mode === 'accept' ? url : secureUrl(url)
  }

  close(): void {
    clearInterval(this.#timer)
    this.files.close()
  }

  #warnOfExpiry(): void {
    const { problem } = this
    if (problem !== undefined) this.#log.warn(problem)
  }
}

/**
 * The cluster that the certificate of this node names, for a node that does not know its cluster yet.
 *
 * @returns undefined without `tls.cert`
 * @throws StartError as {@link NodeTls.open}
 */
export function certifiedClusterId({ tls, node }: Pick<NodeConfig, 'tls' | 'node'>): string | undefined {
  if (tls.cert === '') return undefined
  const certificate = certificateOf(tls)
  const clusterId = certifiedNode(certificate)?.clusterId ?? 'CLUSTER'
  checkOwner(certificate, { clusterId, node })
  return clusterId
}

/**
 * The node and cluster that the certificate `tls.cert` names. Undefined if there is none or the files are unusable,
 * which node startup reports.
 */
export function certificateOwner(tls: TlsConfig): CertifiedNode | undefined {
  if (tls.cert === '') return undefined
  try {
    return certifiedNode(certificateOf(tls))
  } catch {
    return undefined
  }
}

function certificateOf({ cert, key, ca }: TlsConfig): X509Certificate {
  return asStartError(() => new X509Certificate(readMaterial({ cert, key, ca }).cert!))
}

function asStartError<T>(open: () => T): T {
  try {
    return open()
  } catch (error) {
    if (error instanceof StartError) throw error
    throw new StartError('CONFIG_INVALID', error instanceof Error ? error.message : String(error), error)
  }
}

/** @throws StartError IDENTITY_MISMATCH if the certificate does not name the expected node */
function checkOwner(certificate: X509Certificate, expected: CertifiedNode): void {
  const owner = certifiedNode(certificate)
  if (owner !== undefined && nodeUri(owner) === nodeUri(expected)) return
  const found =
    owner === undefined
      ? `names no node, by a URI such as ${nodeUri(expected)} among its alternative names`
      : `is the certificate of ${nameOf(owner)}`
  // A CA from `millrace certs` signs for one cluster only, so another cluster needs a new CA.
  const command =
    owner === undefined || owner.clusterId === expected.clusterId ? 'create-node' : 'create-ca and create-node'
  const message = `tls.cert ${found}, and this is ${nameOf(expected)}: use the certificate of this node, or make one with millrace certs ${command}`
  throw new StartError('IDENTITY_MISMATCH', message)
}

function nameOf({ clusterId, node }: CertifiedNode): string {
  return `node ${node} of cluster ${clusterId}`
}

/** Converts an http URL to https, keeping host and port. */
export function secureUrl(url: string): string {
  return url.replace(/^http:\/\/([^/?#]+)/i, (_, authority: string) =>
    // Make port 80 explicit, because https would default to 443.
    /:\d+$/.test(authority) ? `https://${authority}` : `https://${authority}:80`,
  )
}
