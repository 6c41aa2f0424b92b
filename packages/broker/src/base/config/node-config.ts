/** The complete and validated configuration of a node. Times are in milliseconds, sizes in bytes. */
import type { GrantInfo, IdentityInfo } from '@millrace/topics'

/** One entry of `cluster.nodes`. */
export interface ClusterNodeConfig {
  readonly node: number
  /** Base URL of the node's client port, as other nodes and clients reach it. */
  readonly clientUrl: string
  /** `host:port` of the node's peer port. */
  readonly peerAddress: string
  /**
   * `host:port` at which Kafka clients reach the node. Default: the host of its `clientUrl`, with the local node's
   * Kafka port.
   */
  readonly kafkaAddress?: string | undefined
}

/** The settings `limits.*`, as docs/reference/settings.md describes them. */
export interface LimitsConfig {
  /** Memory budget for calls. 0 derives it from the memory of the process. */
  readonly heldBytesMax: number
  /** Memory budget for replica state. 0 derives it from the heap limit. */
  readonly stateBytesMax: number
  readonly streamInflightBytesMax: number
  readonly readBufferBytesMax: number
  readonly connectionsMax: number
  readonly streamsPerConnectionMax: number
  readonly forwardsMax: number
  readonly takesMax: number
  /** Maximum number of open reads. 0 derives it from `heldBytesMax`. */
  readonly readStreamsMax: number
  readonly scheduledRecordsMax: number
}

export interface TlsConfig {
  /** `cert`, `key` and `ca` are paths of PEM files, or '' if unset. */
  readonly cert: string
  readonly key: string
  readonly ca: string
  readonly mode: TlsMode
}

/** `accept`: accepts plain and TLS connections, and dials plain ones; `dial`: accepts both, and dials TLS; `require`: TLS only. */
export type TlsMode = 'accept' | 'dial' | 'require'

/** One provider of `auth.openid`. */
export interface ProviderConfig {
  /** Must equal the `iss` claim of tokens exactly. */
  readonly issuer: string
  /** Accepted audiences. A token's `audienceClaim` must contain one of them. */
  readonly audience: readonly string[]
  /** Name of the claim that holds the audience. Default: `aud`. */
  readonly audienceClaim?: string | undefined
  /** Claims that can name the account; the first one present in the token is used. Default: `sub`. */
  readonly subjectClaim?: readonly string[] | undefined
  readonly permissions: readonly PermissionLine[]
  /** Id of the public OAuth client that the console and the CLI log in with. */
  readonly clientId?: string | undefined
  readonly scopes: readonly string[]
  /** Loopback redirect URI for CLI logins. Default: any port, path `/callback`. */
  readonly redirectUri?: string | undefined
  /** Extra parameters for the authorization requests of the console and the CLI. */
  readonly parameters?: Readonly<Record<string, string>> | undefined
  /** File with the CAs to trust in place of those of Node. */
  readonly ca?: string | undefined
  /** URL of the provider's signing keys (JWKS). Default: taken from its discovery document. */
  readonly keysUrl?: string | undefined
  /** File with a bearer token that is sent when fetching the provider's signing keys from `keysUrl`. */
  readonly bearerFile?: string | undefined
  /** Allows `http://` for hosts other than loopback. */
  readonly plaintext: boolean
  readonly renewKeysMs: number
  readonly clockToleranceMs: number
  /** Limits that apply to each account of this provider separately. */
  readonly limits: IdentityInfo['limits']
}

export interface PermissionLine {
  /** Maps a claim path to its accepted values; a trailing `*` matches a prefix. Every listed claim must match. */
  readonly when: Readonly<Record<string, readonly string[]>>
  readonly allow: readonly GrantInfo[]
}

export interface ConsoleConfig {
  readonly enabled: boolean
  readonly label: string
  /** URL template for trace links, containing `{traceId}`. '' disables the links. */
  readonly traceUrl: string
  readonly historyBytesMax: number
}

/** A node's complete settings, from `loadConfig`. Their meanings and defaults are in docs/reference/settings.md. */
export interface NodeConfig {
  readonly node: number
  readonly dataDir: string
  readonly listen: {
    readonly client: string
    readonly peer: string
    readonly admin: string
    /** Address of the Kafka listener. '' disables it. */
    readonly kafka: string
    readonly plaintext: boolean
  }
  readonly kafka: { readonly autoCreateTopics: boolean }
  readonly tls: TlsConfig
  readonly auth: { readonly enabled: boolean; readonly openid: readonly ProviderConfig[] }
  readonly cluster: { readonly nodes: readonly ClusterNodeConfig[] }
  readonly holdFeatureLevel: boolean
  readonly http: { readonly allowedOrigins: readonly string[]; readonly allowedHosts: readonly string[] }
  readonly console: ConsoleConfig
  readonly limits: LimitsConfig
  readonly appendTimeoutMs: number
  readonly readIdleMs: number
  readonly shutdownMs: number
  readonly storage: {
    readonly segmentBytesMax: number
    readonly diskReserveBytes: number
    readonly checkBytesPerSecondMax: number
    readonly tailCacheBytesMax: number
  }
  /** Settings for taking, retaining and sending Raft snapshots. */
  readonly snapshots: {
    readonly entries: number
    readonly bytes: number
    readonly trailingEntriesMax: number
    readonly retained: number
    readonly chunkBytes: number
    readonly bytesPerSecondMax: number
    readonly sendsMax: number
  }
  readonly retention: { readonly intervalMs: number }
  readonly raft: { readonly heartbeatMs: number; readonly electionTimeoutMinMs: number }
  readonly metrics: { readonly oldNames: boolean }
  readonly log: { readonly level: LogLevel }
}

/** The lowest severity that a node logs. */
export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'silent'
