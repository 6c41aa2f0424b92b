/** The complete and validated configuration of a node. Times are in milliseconds, sizes in bytes. */
import type { GrantInfo, IdentityInfo } from '@millrace/topics'

/** One entry of `cluster.nodes`. */
export interface ClusterNodeConfig {
  /** The node's id, from 1 to 65,535. */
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
  /** Maximum unacknowledged bytes of one append stream. */
  readonly streamInflightBytesMax: number
  /** Maximum bytes that one read stream holds for its reader. */
  readonly readBufferBytesMax: number
  /** Maximum open connections to the client port. */
  readonly connectionsMax: number
  /** Maximum HTTP/2 streams of one connection. */
  readonly streamsPerConnectionMax: number
  /** Maximum concurrent calls that are forwarded to leaders. */
  readonly forwardsMax: number
  /** Maximum concurrent `take` calls that are forwarded to leaders, including long polls. */
  readonly takesMax: number
  /** Maximum number of open reads. 0 derives it from `heldBytesMax`. */
  readonly readStreamsMax: number
  /** Maximum unreleased scheduled records in all replicas of this node. */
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
  /** This node's id in its cluster, from 1 to 65,535. It never changes. */
  readonly node: number
  /** Path of the node's data folder, which belongs to one process. */
  readonly dataDir: string
  /** The addresses on which the node listens, each as `host:port`. */
  readonly listen: {
    /** Address for clients: Connect, gRPC, gRPC-Web and HTTP. */
    readonly client: string
    /** Address for the other nodes. */
    readonly peer: string
    /** Address for `/metrics`, `/livez` and `/readyz`. */
    readonly admin: string
    /** Address of the Kafka listener. '' disables it. */
    readonly kafka: string
    /** Whether listeners beyond loopback are allowed without TLS or authentication. */
    readonly plaintext: boolean
  }
  /** Settings for Kafka clients. */
  readonly kafka: {
    /** Whether a topic is created when a Kafka client that may manage it asks for it. */
    readonly autoCreateTopics: boolean
  }
  /** The node's certificate, key and CA, and whether it requires TLS. */
  readonly tls: TlsConfig
  /** Settings for authentication. */
  readonly auth: {
    /** Whether callers need a token or a client certificate, and permissions. */
    readonly enabled: boolean
    /** The trusted OpenID providers, the same on each node. */
    readonly openid: readonly ProviderConfig[]
  }
  /** The cluster to which the node belongs. */
  readonly cluster: {
    /** Every node of the cluster, the same list on each. Empty for a cluster of one. */
    readonly nodes: readonly ClusterNodeConfig[]
  }
  /** Whether this node keeps the cluster at its feature level, so that an upgrade can be rolled back. */
  readonly holdFeatureLevel: boolean
  /** The web pages and host names that the client port accepts. */
  readonly http: {
    /** Origins whose web pages may call this node, as `scheme://host[:port]`. */
    readonly allowedOrigins: readonly string[]
    /** Additional host names, without port, under which this node may be addressed. */
    readonly allowedHosts: readonly string[]
  }
  /** Settings of the web console. */
  readonly console: ConsoleConfig
  /** Bounds on the node's memory, connections and calls. */
  readonly limits: LimitsConfig
  /** How long a unary or HTTP append may take before its outcome is unknown. */
  readonly appendTimeoutMs: number
  /** Idle time after which a live read sends a heartbeat. */
  readonly readIdleMs: number
  /** Time limit for a shutdown, which transfers leaderships first. */
  readonly shutdownMs: number
  /** Settings of the logs on disk. */
  readonly storage: {
    /** Size at which a log segment ends. */
    readonly segmentBytesMax: number
    /** Free space below which appends are refused. */
    readonly diskReserveBytes: number
    /** Rate at which stored data is verified in the background. 0 disables that. */
    readonly checkBytesPerSecondMax: number
    /** Memory for the newest frames of all partitions together. */
    readonly tailCacheBytesMax: number
  }
  /** Settings for taking, retaining and sending Raft snapshots. */
  readonly snapshots: {
    /** Number of applied catalogue entries that trigger a new snapshot. */
    readonly entries: number
    /** Applied catalogue bytes that trigger a new snapshot. */
    readonly bytes: number
    /** Entries that stay in the catalogue's log before its newest snapshot. */
    readonly trailingEntriesMax: number
    /** Number of verified snapshots that each Raft group keeps. */
    readonly retained: number
    /** Snapshot bytes in one message. */
    readonly chunkBytes: number
    /** Rate for sending snapshots and old entries to new replicas, and for fetching compacted files. */
    readonly bytesPerSecondMax: number
    /** Maximum concurrent snapshot transfers; at most one for each receiving node. */
    readonly sendsMax: number
  }
  /** Settings for applying the retention that each topic sets. */
  readonly retention: {
    /** How often the node applies retention and trims its logs, from a second to an hour. */
    readonly intervalMs: number
  }
  /** The timing of Raft's heartbeats and elections. */
  readonly raft: {
    /** Interval of heartbeats between nodes. */
    readonly heartbeatMs: number
    /** Shortest silence of a leader before an election. Each timeout is random, up to twice this. */
    readonly electionTimeoutMinMs: number
  }
  /** Settings of `/metrics`. */
  readonly metrics: {
    /** Whether renamed metrics are also exported under their old names. */
    readonly oldNames: boolean
  }
  /** Settings of the node's log messages. */
  readonly log: {
    /** The least important level that is logged. */
    readonly level: LogLevel
  }
}

/** The lowest severity that a node logs. */
export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'silent'
