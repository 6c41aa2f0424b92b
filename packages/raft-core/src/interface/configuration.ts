/**
 * The members of a group, and changes to them: joint consensus, learners, and the entry for a change.
 * Source: Raft thesis, chapter 4 (joint consensus, learners); the shapes follow etcd-io/raft's ConfState.
 */
import type { LogIndex, ReplicaId } from './ids.ts'

/**
 * A configuration. It is joint while `votersOutgoing` is not empty: then both voter sets must agree. All ids are
 * sorted.
 */
export interface Configuration {
  /** The replicas that vote. In a joint configuration, these are the new voters. */
  readonly voters: readonly ReplicaId[]
  /** The previous voters while the configuration is joint; otherwise empty. */
  readonly votersOutgoing: readonly ReplicaId[]
  /** The replicas that receive the log, but do not vote. */
  readonly learners: readonly ReplicaId[]
  /** Voters of the outgoing set that become learners when the joint configuration is left. */
  readonly learnersNext: readonly ReplicaId[]
  /** Whether the leader leaves the joint configuration automatically as soon as it is applied. */
  readonly autoLeave: boolean
}

export type ConfigChangeKind = 'addVoter' | 'addLearner' | 'remove' | 'update'

export interface ConfigChangeStep {
  readonly kind: ConfigChangeKind
  readonly id: ReplicaId
}

/**
 * A proposed change. Without steps it leaves the joint configuration. `auto` makes a simple change if possible, and
 * otherwise a joint one that is left automatically. `implicit` and `explicit` force a joint configuration, which is
 * left automatically or on request.
 */
export interface ConfigChange {
  readonly steps: readonly ConfigChangeStep[]
  readonly transition: 'auto' | 'implicit' | 'explicit'
  /** The change is refused unless the newest applied configuration entry has this index. */
  readonly expectedIndex?: LogIndex
}

/** The content of a `config` entry: the change, and the complete configuration that is in force when it is applied. */
export interface ConfigEntry {
  readonly change: ConfigChange
  readonly result: Configuration
}
