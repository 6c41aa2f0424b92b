/** The complete and validated configuration of a node. Times are in milliseconds, sizes in bytes. */
import type { GrantInfo, IdentityInfo } from '@millrace/topics'

/** One entry of `cluster.nodes`. */
export interface ClusterNodeConfig {
  readonly node: number
  /** Base URL of the node's client port, as other nodes and clients reach it. */
  readonly clientUrl: string
  /** `host:port` of the node's peer port. */
  readonly peerAddress: string
  /** `host:port` at which Kafka clients reach the node. Absent: the host of `clientUrl`, and the Kafka port of each node. */
  readonly kafkaAddress?: string | undefined
}

export interface LimitsConfig {
  /** 0: by the memory of the process. */
  readonly heldBytesMax: number
  /** 0: see `stateBytesMax()`. */
  readonly stateBytesMax: number
  readonly streamInflightBytesMax: number
  readonly readBufferBytesMax: number
  readonly connectionsMax: number
  readonly streamsPerConnectionMax: number
  readonly forwardsMax: number
  readonly takesMax: number
  /** 0: see `readStreamsMax()`. */
  readonly readStreamsMax: number
  readonly scheduledRecordsMax: number
}

export interface TlsConfig {
  /** Files in PEM; '' where there is none. */
  readonly cert: string
  readonly key: string
  readonly ca: string
  readonly mode: TlsMode
}

/** `accept`: accepts plain and TLS connections, and dials plain ones; `dial`: accepts both, and dials TLS; `require`: TLS only. */
export type TlsMode = 'accept' | 'dial' | 'require'

/** One provider of `auth.openid`. */
export interface ProviderConfig {
  /** Exactly as the claim `iss` has it. */
  readonly issuer: string
  /** The claim `audienceClaim` must have one of these. */
  readonly audience: readonly string[]
  /** Default: `aud`. */
  readonly audienceClaim?: string | undefined
  /** The first of these claims that a token has names its account. Default: `sub`. */
  readonly subjectClaim?: readonly string[] | undefined
  readonly permissions: readonly PermissionLine[]
  /** The public client of the console and of the command. */
  readonly clientId?: string | undefined
  readonly scopes: readonly string[]
  /** The loopback address to which the provider sends the command's login back. Default: any port, and `/callback`. */
  readonly redirectUri?: string | undefined
  /** Further parameters of the logins of the console and of the command. */
  readonly parameters?: Readonly<Record<string, string>> | undefined
  /** File with the CAs to trust in place of those of Node. */
  readonly ca?: string | undefined
  /** Absent: as the provider's discovery document says. */
  readonly keysUrl?: string | undefined
  /** File with a token that is sent to `keysUrl`. */
  readonly bearerFile?: string | undefined
  /** Allows `http://` for hosts other than loopback. */
  readonly plaintext: boolean
  readonly renewKeysMs: number
  readonly clockToleranceMs: number
  /** Of each account. */
  readonly limits: IdentityInfo['limits']
}

export interface PermissionLine {
  /** By the path of a claim, its values or their beginnings with `*`. Each claim must have one of them. */
  readonly when: Readonly<Record<string, readonly string[]>>
  readonly allow: readonly GrantInfo[]
}

export interface ConsoleConfig {
  readonly enabled: boolean
  readonly label: string
  /** With `{traceId}` in it; '': none. */
  readonly traceUrl: string
  readonly historyBytesMax: number
}

export interface NodeConfig {
  readonly node: number
  readonly dataDir: string
  readonly listen: {
    readonly client: string
    readonly peer: string
    readonly admin: string
    /** '': none. */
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
  /** Sizes in bytes, counts in entries or snapshots. */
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

export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'silent'
