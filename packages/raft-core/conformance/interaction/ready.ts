/** Types for the scripts: a node's Ready output, Raft messages, and messages to the node's append and apply threads. */
import type {
  AppendTask,
  ApplyTask,
  Entry,
  HardState,
  Message,
  ReadState,
  SnapshotMeta,
  SoftState,
} from '../../src/index.ts'

export interface Payload {
  readonly data: string
  /** A configuration change in the older of the two encodings. */
  readonly v1?: boolean
}

/** A task queued for the node's append or apply thread. */
export type ThreadMessage = {
  readonly from: number
  readonly to: number
  /** Messages to deliver when the task completes. They are printed inside the task only while it is queued. */
  readonly responses: readonly Message<Payload>[]
} & (
  | { readonly type: 'threadAppend'; readonly task: AppendTask<Payload> }
  | { readonly type: 'threadApply'; readonly task: ApplyTask<Payload> }
)

export type WireMessage = Message<Payload> | ThreadMessage

export interface Ready {
  readonly mustSync: boolean
  readonly soft?: SoftState | undefined
  readonly hardState?: HardState | undefined
  readonly reads: readonly ReadState[]
  readonly entries: readonly Entry<Payload>[]
  readonly snapshot?: SnapshotMeta<Payload> | undefined
  readonly committed: readonly Entry<Payload>[]
  readonly messages: readonly WireMessage[]
}

export function isLocal(message: WireMessage): boolean {
  return message.from === message.to
}
