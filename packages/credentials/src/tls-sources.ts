/** Apart from the rest of the package, so that types for browsers need none of Node. */

/** Each is PEM text or the path of a file. */
export interface TlsSources {
  /** Certificates of the CAs that are trusted. */
  readonly ca?: string | Uint8Array | undefined
  /** The own certificate, followed by those between it and the CA. */
  readonly cert?: string | Uint8Array | undefined
  readonly key?: string | Uint8Array | undefined
}
