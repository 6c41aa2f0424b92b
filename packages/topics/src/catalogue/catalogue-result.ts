/** The result of a catalogue command, and the parts of the state that it can change. */
import type { MillraceError } from '@millrace/record'
import type { IdentityInfo } from '../base/identity-info.ts'
import type { TopicInfo } from '../base/topic-config.ts'
import type { ConsumerGroupInfo } from './consumer-group-info.ts'

export type CatalogueResult =
  | { readonly type: 'topic'; readonly topic: TopicInfo; readonly created: boolean }
  | { readonly type: 'deleted' }
  | { readonly type: 'consumerGroup'; readonly group: ConsumerGroupInfo; readonly created: boolean }
  | { readonly type: 'identity'; readonly identity: IdentityInfo }
  | { readonly type: 'noted' }
  | { readonly type: 'registered' }
  | { readonly type: 'forgotten' }
  | { readonly type: 'placed' }
  | { readonly type: 'admitted' }
  /** `catalogueReplica` is the id of the node's catalogue replica. */
  | { readonly type: 'claimed'; readonly catalogueReplica: number }
  /** `replica` is the id of the node's replica now, or 0. `isNew` is set if the command has assigned it. */
  | { readonly type: 'renewed'; readonly replica: number; readonly isNew: boolean }
  | { readonly type: 'removed' }
  | { readonly type: 'drained' }
  | { readonly type: 'moved' }
  | { readonly type: 'raised' }
  | { readonly type: 'refused'; readonly error: MillraceError }

/** Identifies a catalogue object that a command has changed, for the next checkpoint. */
export type CatalogueKey =
  | { readonly type: 'counters' | 'catalogue' }
  | { readonly type: 'topic' | 'deleted' | 'consumerGroup' | 'identity' | 'revocation'; readonly id: number }
  | { readonly type: 'node' | 'member'; readonly node: number }
