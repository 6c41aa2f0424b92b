/** Options of `broker.idle()`. They have their own file so that the published types do not import node internals. */

/** Options of `broker.idle()`. */
export interface IdleOptions {
  /** Total time to wait, in ms. Default: until the consumer group has finished no record for 4 s. */
  readonly timeoutMs?: number | undefined
}
