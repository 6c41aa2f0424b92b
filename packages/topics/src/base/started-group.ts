/** A Raft group that runs on this node, as `Topics.replicas` lists it. */
import type { GroupHandle } from '@millrace/raft-node'

export interface StartedGroup {
  /** The topic name; '' for the catalogue. */
  readonly topic: string
  readonly partition: number
  readonly handle: GroupHandle
  readonly highWatermark: number
}
