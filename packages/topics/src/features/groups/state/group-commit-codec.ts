/** The position that a Kafka group has committed, as entries and checkpoints hold it. */
import { create } from '@bufbuild/protobuf'
import { type GroupCommit as CommitMessage, GroupCommitSchema } from '@millrace/proto'
import type { GroupCommit } from './consumer-change.ts'

export function encodeCommit({ offset, metadata, term, generation, skippedFrom }: GroupCommit): CommitMessage {
  const skipped = skippedFrom !== undefined && { skippedFrom: BigInt(skippedFrom) }
  return create(GroupCommitSchema, { offset: BigInt(offset), metadata, term: BigInt(term), generation, ...skipped })
}

/** @throws Error if the commit has fields that this version does not know */
export function decodeCommit({
  offset,
  metadata,
  term,
  generation,
  skippedFrom,
  $unknown,
}: CommitMessage): GroupCommit {
  if ($unknown !== undefined) throw new Error('a commit has fields that this version does not know')
  const skipped = skippedFrom !== undefined && { skippedFrom: Number(skippedFrom) }
  return { offset: Number(offset), metadata, term: Number(term), generation, ...skipped }
}
