/**
 * The definition of the peer service for grpc-js: paths from the generated descriptors, messages as buffers. The codecs in
 * `wire/` encode them, because grpc-js cannot serialise a message once for all followers.
 */
import type { ChannelOptions, MethodDefinition } from '@grpc/grpc-js'
import { PeerService } from '@millrace/proto'
import { clientWindow } from '../flow-control.ts'

const asIs = (bytes: Buffer): Buffer => bytes

function definition(method: { readonly name: string; readonly methodKind: string }): MethodDefinition<Buffer, Buffer> {
  return {
    path: `/${PeerService.typeName}/${method.name}`,
    requestStream: method.methodKind === 'bidi_streaming' || method.methodKind === 'client_streaming',
    responseStream: method.methodKind === 'bidi_streaming' || method.methodKind === 'server_streaming',
    requestSerialize: asIs,
    requestDeserialize: asIs,
    responseSerialize: asIs,
    responseDeserialize: asIs,
  }
}

/** The peer RPCs that this version serves. */
export const PEER_METHODS: {
  readonly requestVote: MethodDefinition<Buffer, Buffer>
  readonly appendEntries: MethodDefinition<Buffer, Buffer>
  readonly heartbeat: MethodDefinition<Buffer, Buffer>
  readonly installSnapshot: MethodDefinition<Buffer, Buffer>
  readonly describePresence: MethodDefinition<Buffer, Buffer>
  readonly fetchFrames: MethodDefinition<Buffer, Buffer>
  readonly fetchState: MethodDefinition<Buffer, Buffer>
} = {
  requestVote: definition(PeerService.method.requestVote),
  appendEntries: definition(PeerService.method.appendEntries),
  heartbeat: definition(PeerService.method.heartbeat),
  installSnapshot: definition(PeerService.method.installSnapshot),
  describePresence: definition(PeerService.method.describePresence),
  fetchFrames: definition(PeerService.method.fetchFrames),
  fetchState: definition(PeerService.method.fetchState),
}

/** Largest message between peers: a full batch, or one frame of the largest size on its own. */
export const PEER_MESSAGE_BYTES_MAX: number = 16 * 1024 * 1024

const LIMITS: ChannelOptions = {
  'grpc.max_receive_message_length': PEER_MESSAGE_BYTES_MAX,
  'grpc.max_send_message_length': PEER_MESSAGE_BYTES_MAX,
  'grpc.enable_channelz': 0,
}

export const SERVER_OPTIONS: ChannelOptions = LIMITS

/** Interval and timeout of keepalive pings. Without them, a half-open connection would never be detected. */
export const KEEPALIVE_MS = 3_000

/** Keepalive channel options for the long-lived peer streams. */
export function keepalive(ms: number = KEEPALIVE_MS): ChannelOptions {
  return { 'grpc.keepalive_time_ms': ms, 'grpc.keepalive_timeout_ms': ms, 'grpc.keepalive_permit_without_calls': 1 }
}

/**
 * Size of grpc-js's per-call retry buffer. Write callbacks fire immediately for messages that fit, and otherwise only
 * once the socket has accepted them, which backpressure relies on.
 */
const RETRY_BUFFER_BYTES = 16 * 1024

/** Each client gets its own connection: heartbeats and votes have a socket that no append can fill. */
export const CLIENT_OPTIONS: ChannelOptions = {
  ...LIMITS,
  ...clientWindow(),
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_retries': 0,
  'grpc.per_rpc_retry_buffer_size': RETRY_BUFFER_BYTES,
  'grpc.enable_http_proxy': 0,
  'grpc.service_config_disable_resolution': 1,
  'grpc.initial_reconnect_backoff_ms': 50,
  'grpc.max_reconnect_backoff_ms': 1_000,
}
