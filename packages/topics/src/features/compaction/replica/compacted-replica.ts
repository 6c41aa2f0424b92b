/** What compaction needs of its partition. */
import type { CoreMachine } from '../../../partition/core-machine.ts'
import type { CoreReplica } from '../../../partition/core-replica.ts'
import type { FoldedPartition } from '../fold-decision.ts'
import type { FoldRule } from '../fold-state.ts'
import type { KeptView } from './kept-view.ts'

type Names = 'topic' | 'partition' | 'group' | 'name'
type Leadership = 'handle' | 'leading' | 'leaderNode' | 'level' | 'usable'
type Records = 'framesFrom' | 'logStartOffset' | 'highWatermark' | 'logBytes'

export interface CompactedReplica extends Pick<CoreReplica, Names | Leadership | Records> {
  readonly machine: CompactedMachine
  readonly kept: KeptView
}

interface CompactedMachine
  extends Pick<CoreMachine, 'logStartOffset' | 'restoredIndex' | 'forgottenAt' | 'checkpoint'> {
  readonly fold: FoldRule
  readonly erasures: FoldedPartition['erasures'] & { readonly size: number }
}
