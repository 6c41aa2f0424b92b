/** Of `broker.idle()`. The published types name it, so it is apart from what needs the insides of a node. */
export interface IdleOptions {
  /** How long to wait in all, in ms. Default: until the group has done no record for 4 s. */
  readonly timeoutMs?: number | undefined
}
