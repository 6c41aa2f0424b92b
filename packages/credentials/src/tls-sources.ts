/** The TLS option types have their own module, so that browser type declarations do not depend on Node's. */

/** TLS settings. Each value is PEM text or a file path. */
export interface TlsSources {
  /** Certificates of the trusted CAs. */
  readonly ca?: string | Uint8Array | undefined
  /** The certificate to present, followed by any intermediate certificates. */
  readonly cert?: string | Uint8Array | undefined
  /** The private key of `cert`. */
  readonly key?: string | Uint8Array | undefined
}
