/** The position that a Kafka group has committed, as entries and checkpoints hold it. */
import { create } from '@bufbuild/protobuf'
import { type GroupCommit as CommitMessage, GroupCommitSchema } from '@millrace/proto'
import type { GroupCommit } from './consumer-change.ts'

export function encodeCommit({ offset, metadata, term, generation }: GroupCommit): CommitMessage {
  return create(GroupCommitSchema, { offset: BigInt(offset), metadata, term: BigInt(term), generation })
}

/** @throws Error for what no version has written */
export function decodeCommit({ offset, metadata, term, generation, $unknown }: CommitMessage): GroupCommit {
  if ($unknown !== undefined) throw new Error('a commit says more than this version knows')
  return { offset: Number(offset), metadata, term: Number(term), generation }
}
