/** The names of the reasons for which a key's records are not handed out. */
import { BlockReason } from './gen/millrace/v1alpha1/groups_pb.ts'

export type BlockReasonName = 'paused' | 'parked' | 'retry' | 'rate' | 'failures' | 'otherPartition' | 'handler'

export const BLOCK_REASONS: Readonly<Record<BlockReasonName, BlockReason>> = {
  paused: BlockReason.PAUSED,
  parked: BlockReason.PARKED,
  retry: BlockReason.RETRY,
  rate: BlockReason.RATE,
  failures: BlockReason.FAILURES,
  otherPartition: BlockReason.OTHER_PARTITION,
  handler: BlockReason.HANDLER,
}

/** A reason that only a later version knows counts as `handler`. */
export function blockReasonName(reason: BlockReason): BlockReasonName {
  return (Object.keys(BLOCK_REASONS) as BlockReasonName[]).find(name => BLOCK_REASONS[name] === reason) ?? 'handler'
}

/** The reason as programs get it. A parked record is one that waits for an operator's retry. */
export function plainBlockReason(reason: BlockReason): {
  readonly reason: Exclude<BlockReasonName, 'parked'>
  readonly parked?: true
} {
  const name = blockReasonName(reason)
  return name === 'parked' ? { reason: 'retry', parked: true } : { reason: name }
}
