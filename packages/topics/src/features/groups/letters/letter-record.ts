/** The contents of a dead letter, and the rules for its target. Pure. */
import { FAILURE_HEADER, type LetterFailure } from '@millrace/proto/letter-failure'
import { encodeRecordSet, keyHash, MillraceError, partitionOf, type RecordData } from '@millrace/record'
import type { TopicInfo } from '../../../base/topic-config.ts'

type Topic = Pick<TopicInfo, 'name' | 'config'>

/**
 * Why a topic cannot get the letters of `source`, if it cannot. A target needs `keys` so that letters can be erased.
 * @param target undefined if no topic has the name
 */
export function targetProblem(source: Topic, name: string, target: Topic | undefined): string | undefined {
  if (name === source.name) return `${name} is the group's own topic; name another one`
  if (target === undefined) return `topic ${name} does not exist; create it`
  if (source.config.keys === true && target.config.keys !== true)
    return `topic ${name} lacks keys, which ${source.name} has, so letters could not be erased there; give it keys`
  return undefined
}

/** @param hash of the job's key; null without one */
export function letterPartition(hash: number | null, jobPartition: number, partitions: number): number {
  return hash === null ? jobPartition % partitions : partitionOf(hash, partitions)
}

export function hashOf(key: Uint8Array | null): number | null {
  return key && keyHash(key)
}

/** Encodes a job's letter. One that is at a limit of bytes or headers lacks the failure. */
export function letterSet(
  { key, value, headers, contentType, createTime }: RecordData,
  failure: LetterFailure,
): Uint8Array {
  const letter = { key, value, contentType, createTime, headers: headers.filter(({ name }) => name !== FAILURE_HEADER) }
  const header = { name: FAILURE_HEADER, value: Buffer.from(JSON.stringify(failure)) }
  // Copy the bytes: a view would keep the encoder's buffer in memory.
  try {
    return new Uint8Array(encodeRecordSet([{ ...letter, headers: [...letter.headers, header] }]).bytes)
  } catch (error) {
    if (!(error instanceof MillraceError && error.code === 'RECORD_TOO_LARGE')) throw error
    return new Uint8Array(encodeRecordSet([letter]).bytes)
  }
}
