/**
 * URL prefix of the stream routes. The singular form serves the Durable Streams Yjs server, which hard-codes
 * `/v1/stream/yjs/`.
 */
export const ANY_STREAM_PREFIX: RegExp = /^\/v1\/streams?\//
