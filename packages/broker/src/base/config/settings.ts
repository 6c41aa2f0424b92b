/**
 * The table of all settings: name, schema, default and description. Environment variables, spelling suggestions and
 * docs/reference/settings.md are derived from it.
 */
import * as v from 'valibot'
import { formatDuration, formatSize } from '../text/quantity.ts'
import { ADDRESS_RULE, parseAddress } from './address.ts'
import { providers } from './openid-settings.ts'
import { boolean, duration, httpUrl, integer, list, type Schema, size, text } from './setting-rules.ts'

/** One row of the settings table. `schema` accepts values from files, environment variables and flags. */
export interface Setting {
  /** The setting's dotted name, such as `listen.client`. */
  readonly name: string
  /** The environment variable: `MILLRACE_LISTEN_CLIENT`. */
  readonly variable: string
  readonly kind: 'text' | 'number' | 'boolean' | 'size' | 'duration' | 'list' | 'nodes' | 'providers' | 'choice'
  readonly schema: v.GenericSchema<unknown, unknown>
  readonly fallback: unknown
  /** The default, formatted for the settings reference page. */
  readonly defaultText: string
  readonly meaning: string
}

const address: Schema = v.pipe(
  v.string(`must be ${ADDRESS_RULE}`),
  v.check(text => parseAddress(text) !== undefined, `must be ${ADDRESS_RULE}`),
)

/** Normalises an origin to the form that browsers send: lower case, without the scheme's default port. */
const origin: v.GenericSchema<string, string> = v.pipe(
  v.string(),
  v.check(text => httpUrl(text) && /^[^/]+\/\/[^/?#@]+\/?$/.test(text), 'must be an origin: scheme://host[:port]'),
  v.transform(text => new URL(text).origin),
)

const nodes: Schema = v.pipe(
  v.union([v.pipe(v.string(), v.parseJson()), v.unknown()]),
  v.array(
    v.strictObject({
      node: integer(1, 65_535),
      clientUrl: v.pipe(v.string(), v.check(httpUrl, 'must be a URL such as http://127.0.0.1:7070')),
      peerAddress: address,
      kafkaAddress: v.optional(address),
    }),
    'must be a list of { node, clientUrl, peerAddress }',
  ),
  v.check(rows => new Set(rows.map(row => row.node)).size === rows.length, 'names the same node twice'),
)

const level: Schema = v.picklist(
  ['trace', 'debug', 'info', 'warn', 'error', 'silent'],
  'must be one of trace, debug, info, warn, error, silent',
)

const tlsMode: Schema = v.picklist(['accept', 'dial', 'require'], 'must be one of accept, dial, require')

const MIB = 1_048_576

/** All settings, in the order of the reference page. */
export const SETTINGS: readonly Setting[] = [
  row(
    'node',
    'number',
    integer(1, 65_535),
    1,
    'Number of this node in its cluster. Never changes. With `tls.cert`, the default is the node that it names.',
  ),
  row('dataDir', 'text', text, './millrace-data', 'Data folder of this node. Belongs to one process.'),
  row('listen.client', 'text', address, '127.0.0.1:7070', 'Where clients connect: Connect, gRPC, gRPC-Web and HTTP.'),
  row('listen.peer', 'text', address, '127.0.0.1:7080', 'Where the other nodes connect.'),
  row('listen.admin', 'text', address, '127.0.0.1:7090', 'Where /metrics, /livez and /readyz are served.'),
  row('listen.kafka', 'text', address, '', 'Where Kafka clients connect. Unset: disabled.'),
  row('listen.plaintext', 'boolean', boolean, false, 'Allows non-loopback listeners without TLS or authentication.'),
  row('tls.cert', 'text', text, '', 'File with the certificate of this node (PEM) and any intermediate certificates.'),
  row('tls.key', 'text', text, '', 'File with the private key of the certificate, without a passphrase.'),
  row('tls.ca', 'text', text, '', 'File with the certificates of the CA that signs those of nodes and clients.'),
  row(
    'tls.mode',
    'choice',
    tlsMode,
    'require',
    'Steps from plain connections to TLS. `accept`: accepts both and dials plain; `dial`: accepts both and dials TLS; `require`: TLS only.',
  ),
  row(
    'auth.enabled',
    'boolean',
    boolean,
    false,
    'Whether callers need a token or a client certificate, and permissions.',
  ),
  row(
    'auth.openid',
    'providers',
    providers,
    [],
    'The trusted OpenID provider, as { issuer, audience, permissions }, or a list of them. The same on each node.',
  ),
  row(
    'cluster.nodes',
    'nodes',
    nodes,
    [],
    'Every node of the cluster as { node, clientUrl, peerAddress }, the same list on each. Empty: a cluster of one.',
  ),
  row(
    'kafka.autoCreateTopics',
    'boolean',
    boolean,
    false,
    'Whether a topic is created when a Kafka client asks for it. Requires permission to manage the topic.',
  ),
  row(
    'holdFeatureLevel',
    'boolean',
    boolean,
    false,
    'If set on any node, keeps the cluster at its feature level during an upgrade, so that a rollback remains possible. A new cluster is not held.',
  ),
  row(
    'http.allowedOrigins',
    'list',
    list(origin),
    [],
    'Origins whose web pages may call this node. They get CORS headers; all others are refused.',
  ),
  row(
    'http.allowedHosts',
    'list',
    list(v.pipe(v.string(), v.regex(/^[A-Za-z0-9._-]+$/, 'must be a host name without port'))),
    [],
    'Additional host names, without port, under which this node may be addressed.',
  ),
  row('console.enabled', 'boolean', boolean, true, 'Whether browsers get the console at the client port.'),
  row(
    'console.label',
    'text',
    v.pipe(v.string('must be text'), v.maxLength(40, 'must have at most 40 characters')),
    '',
    'Name of the cluster, such as `production`, at the top of the console.',
  ),
  row(
    'console.traceUrl',
    'text',
    v.pipe(
      v.string('must be text'),
      v.check(
        text => text === '' || (httpUrl(text) && text.includes('{traceId}')),
        'must be a URL with {traceId} in it',
      ),
    ),
    '',
    'Where the console finds the trace of a record: `https://jaeger.example.com/trace/{traceId}`.',
  ),
  row(
    'console.historyBytesMax',
    'size',
    size(0),
    16 * MIB,
    'Memory for the last hours of charts; the busiest topics and groups stay. 0: no charts.',
  ),
  row(
    'limits.heldBytesMax',
    'size',
    size(0),
    0,
    'Memory budget for calls on this node; one caller gets a quarter. 0: a quarter of the memory that the process may use.',
  ),
  row(
    'limits.stateBytesMax',
    'size',
    size(0),
    0,
    'Memory for flows, scheduled records, ids, groups and readers, in all replicas of this node. 0: a quarter of the heap.',
  ),
  row('limits.streamInflightBytesMax', 'size', size(2 * MIB), 8 * MIB, 'Unacknowledged bytes per append stream.'),
  row('limits.readBufferBytesMax', 'size', size(65_536), MIB, 'Bytes that one read stream holds for its reader.'),
  row(
    'limits.connectionsMax',
    'number',
    integer(1, 1_000_000),
    4_096,
    'Open connections to the client port; at most half of the files that the process may have open.',
  ),
  row('limits.streamsPerConnectionMax', 'number', integer(1, 100_000), 1_000, 'HTTP/2 streams of one connection.'),
  row('limits.forwardsMax', 'number', integer(1, 100_000), 256, 'Concurrent calls forwarded to leaders.'),
  row(
    'limits.takesMax',
    'number',
    integer(1, 100_000),
    4_096,
    'Concurrent `take` calls forwarded to leaders, including long polls.',
  ),
  row(
    'limits.readStreamsMax',
    'number',
    integer(0, 1_000_000),
    0,
    'Open reads on this node. 0: one for each 32 KiB of `limits.heldBytesMax`, from 4,096 to 16,384.',
  ),
  row(
    'limits.scheduledRecordsMax',
    'number',
    integer(1, 100_000_000),
    1_500_000,
    'Unreleased scheduled records in all replicas of this node.',
  ),
  row(
    'appendTimeoutMs',
    'duration',
    duration(100),
    10_000,
    'How long a unary or HTTP append may take before its outcome is called unknown.',
  ),
  row('readIdleMs', 'duration', duration(100), 5_000, 'Idle time after which a live read sends a heartbeat.'),
  row('shutdownMs', 'duration', duration(100), 10_000, 'Time limit for shutdown; leaderships are transferred first.'),
  row('storage.segmentBytesMax', 'size', size(MIB), 128 * MIB, 'Size at which a log segment ends.'),
  row(
    'storage.diskReserveBytes',
    'size',
    size(0),
    256 * MIB,
    'Free space below which appends are refused, so that a full disk can still be emptied.',
  ),
  row(
    'storage.checkBytesPerSecondMax',
    'size',
    size(0),
    8 * MIB,
    'Rate at which stored data is verified in the background, to find damage while other replicas can repair it. 0: disabled.',
  ),
  row(
    'storage.tailCacheBytesMax',
    'size',
    size(0),
    32 * MIB,
    'The newest frames kept in memory, all partitions together.',
  ),
  row(
    'snapshots.entries',
    'number',
    integer(1, 1_000_000_000),
    100_000,
    'Applied catalogue entries that trigger a new snapshot.',
  ),
  row('snapshots.bytes', 'size', size(1), 64 * MIB, 'Applied catalogue bytes that trigger a new snapshot.'),
  row(
    'snapshots.trailingEntriesMax',
    'number',
    integer(0, 1_000_000_000),
    10_000,
    "Entries that stay in the catalogue's log before its newest snapshot, for nodes that are a little behind.",
  ),
  row('snapshots.retained', 'number', integer(1, 100), 2, 'Verified snapshots to keep per Raft group.'),
  row('snapshots.chunkBytes', 'size', size(4_096, 8 * MIB), 256 * 1_024, 'Snapshot bytes per message.'),
  row(
    'snapshots.bytesPerSecondMax',
    'size',
    size(65_536),
    16 * MIB,
    'The rate at which this node sends snapshots and old entries to new replicas, and fetches compacted files. Appends come on top.',
  ),
  row(
    'snapshots.sendsMax',
    'number',
    integer(1, 1_000),
    4,
    'Concurrent snapshot transfers; at most one per receiving node.',
  ),
  row(
    'retention.intervalMs',
    'duration',
    duration(1_000, 3_600_000),
    30_000,
    'How often this node applies retention and trims its logs.',
  ),
  row('raft.heartbeatMs', 'duration', duration(10), 150, 'Interval of heartbeats between nodes.'),
  row(
    'raft.electionTimeoutMinMs',
    'duration',
    duration(50),
    1_500,
    'Shortest silence of a leader before an election; each is random between this and twice this.',
  ),
  row(
    'metrics.oldNames',
    'boolean',
    boolean,
    true,
    'Whether /metrics also exports renamed metrics under their old names.',
  ),
  row('log.level', 'choice', level, 'info', 'Least important level that is logged.'),
]

function row(name: string, kind: Setting['kind'], schema: Schema, fallback: unknown, meaning: string): Setting {
  return { name, variable: variableOf(name), kind, schema, fallback, defaultText: defaultText(kind, fallback), meaning }
}

function variableOf(name: string): string {
  return `MILLRACE_${name
    .replace(/[A-Z]/g, letter => `_${letter}`)
    .replaceAll('.', '_')
    .toUpperCase()}`
}

function defaultText(kind: Setting['kind'], fallback: unknown): string {
  if (kind === 'size') return formatSize(Number(fallback))
  if (kind === 'duration') return formatDuration(Number(fallback))
  return Array.isArray(fallback) || fallback === '' ? 'none' : String(fallback)
}
