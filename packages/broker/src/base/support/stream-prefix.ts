/** Begins the URL of each stream. The singular form is for the protocol's Yjs server, which has `/v1/stream/yjs/` built in. */
export const ANY_STREAM_PREFIX: RegExp = /^\/v1\/streams?\//
