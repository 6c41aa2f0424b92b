/**
 * The `maxSessionMemory` of HTTP/2 clients, in megabytes: the largest value that Node.js can store, and so no limit.
 *
 * Node.js counts unsent data against this limit, and version 24.24 also counts unread data. Above the default of 10 MB,
 * it resets new streams or stalls the whole connection. A client needs no such limit, because it opens all streams
 * itself and flow control bounds what each receives.
 */
export const CLIENT_SESSION_MEGABYTES_MAX = 0xffff_ffff
