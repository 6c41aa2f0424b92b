/**
 * Reloads a node's TLS files while it runs. Polls their content every few seconds, because file watchers miss the
 * symlink swaps of Kubernetes secrets. Unusable new files are ignored.
 */
import { X509Certificate } from 'node:crypto'
import { createSecureContext } from 'node:tls'
import { clearInterval, setInterval } from '@millrace/record/real-timers'
import { readMaterial, type TlsMaterial } from './tls-material.ts'
import type { TlsSources } from './tls-sources.ts'

export interface TlsFilesOptions {
  /** Polling interval. Default 5,000. */
  readonly intervalMs?: number
  /** Validates a certificate before it is used, and throws to reject it. */
  readonly check?: (certificate: X509Certificate) => void
  /**
   * Called once per problem when changed files stay unusable for two polls. The delay allows for certificate and key
   * being replaced one after the other.
   */
  readonly onProblem: (message: string) => void
  /** Called when changed TLS files have taken effect. */
  readonly onRenewed: (validUntil: Date) => void
}

export class TlsFiles {
  readonly #sources: TlsSources
  readonly #options: TlsFilesOptions
  readonly #timer: NodeJS.Timeout
  readonly #listeners = new Set<() => void>()
  #material: Required<TlsMaterial>
  #certificate: X509Certificate
  #problem = ''
  #isReported = false

  /** @throws Error naming the file that cannot be used */
  constructor(sources: Required<TlsSources>, options: TlsFilesOptions) {
    this.#sources = sources
    this.#options = options
    this.#material = readMaterial(sources) as Required<TlsMaterial>
    this.#certificate = this.#checked(this.#material)
    this.#timer = setInterval(() => this.check(), options.intervalMs ?? 5_000)
    this.#timer.unref()
  }

  get material(): Required<TlsMaterial> {
    return this.#material
  }

  /** The certificate of this node. */
  get certificate(): X509Certificate {
    return this.#certificate
  }

  /** @param listener called after the files were renewed */
  onChange(listener: () => void): void {
    this.#listeners.add(listener)
  }

  /** Rereads the TLS files and applies any change. */
  check(): void {
    try {
      const material = readMaterial(this.#sources) as Required<TlsMaterial>
      const { ca, cert, key } = this.#material
      if (material.ca !== ca || material.cert !== cert || material.key !== key) this.#renew(material)
      this.#problem = ''
    } catch (error) {
      const problem = error instanceof Error ? error.message : String(error)
      const isOld = problem === this.#problem
      if (isOld && !this.#isReported) this.#options.onProblem(problem)
      this.#isReported = isOld
      this.#problem = problem
    }
  }

  close(): void {
    clearInterval(this.#timer)
    this.#listeners.clear()
  }

  #renew(material: Required<TlsMaterial>): void {
    this.#certificate = this.#checked(material)
    this.#material = material
    for (const listener of this.#listeners) listener()
    this.#options.onRenewed(this.#certificate.validToDate)
  }

  /**
   * Validates TLS material and returns its certificate.
   * @throws Error if it is unusable
   */
  #checked(material: Required<TlsMaterial>): X509Certificate {
    try {
      createSecureContext(material)
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error)
      throw new Error(`tls.cert, tls.key and tls.ca cannot be used: ${reason}`, { cause: error })
    }
    const certificate = new X509Certificate(material.cert)
    this.#options.check?.(certificate)
    return certificate
  }
}
