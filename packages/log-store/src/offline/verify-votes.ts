/** Verifies both copies of every slot in the vote file. After a clean stop, the two copies must also be the same. */
import { readWhole } from '../disk/disk.ts'
import { VOTE_FILE_NAME } from '../files/vote-file.ts'
import {
  type decodeVoteSlot,
  newerCopy,
  readVoteSlot,
  VOTE_BLOCK_BYTES,
  VOTE_SLOTS_PER_BLOCK,
  type VoteSlot,
  votePosition,
} from '../files/vote-slot.ts'
import type { VerifyContext } from './verify-context.ts'

interface SlotCopy {
  readonly name: 'A' | 'B'
  readonly position: number
  readonly value: ReturnType<typeof decodeVoteSlot>
}

/**
 * Verifies the vote file.
 * @returns the newer of the two copies of each Raft group's stored vote
 */
export async function verifyVotes(context: VerifyContext, cleanStop: boolean): Promise<ReadonlyMap<number, VoteSlot>> {
  const { disk, logDir, findings } = context
  const path = `${logDir}/${VOTE_FILE_NAME}`
  const slots = new Map<number, VoteSlot>()
  const bytes = await readWhole(disk, path)
  if (bytes === null) {
    findings.damaged(path, 0, 'the file is missing, and with it the votes of all replicas')
    return slots
  }
  if (bytes.length % VOTE_BLOCK_BYTES !== 0) findings.damaged(path, bytes.length, 'the file is cut inside a block')
  const pairs = Math.ceil(bytes.length / (2 * VOTE_BLOCK_BYTES))
  const padded = new Uint8Array(pairs * 2 * VOTE_BLOCK_BYTES)
  padded.set(bytes)
  for (let slot = 0; slot < pairs * VOTE_SLOTS_PER_BLOCK; slot++) {
    const a = copyOf(padded, slot, 0)
    const b = copyOf(padded, slot, 1)
    if (isUnused(a, b)) {
      const { position } = a.value === 'never' ? b : a
      findings.note(path, `byte ${position}: slot ${slot}, which no replica uses, is not empty; it is ignored`)
      continue
    }
    for (const what of faultsOf(a, b, cleanStop)) findings.damaged(path, what.position, `slot ${slot}, ${what.what}`)
    const winner = newerCopy(a.value, b.value)
    if (winner === null) continue
    findings.counts.voteSlots++
    if (slots.has(winner.group)) findings.damaged(path, a.position, `group ${winner.group} has a slot before this one`)
    else slots.set(winner.group, winner)
  }
  return slots
}

function copyOf(bytes: Uint8Array, slot: number, copy: 0 | 1): SlotCopy {
  const position = votePosition(slot, copy)
  return { name: copy === 0 ? 'A' : 'B', position, value: readVoteSlot(bytes, slot, copy) }
}

/**
 * Whether a slot of the vote file has one unreadable and one empty copy, as after a torn first write. No replica uses
 * such a slot, because a vote takes effect only once it is in both copies. If the empty copy was in fact lost, another
 * check finds a Raft group without a slot.
 */
function isUnused(a: SlotCopy, b: SlotCopy): boolean {
  const [one, other] = a.value === 'never' ? [a, b] : [b, a]
  return one.value === 'never' && typeof other.value === 'string' && other.value !== 'never'
}

function faultsOf(a: SlotCopy, b: SlotCopy, cleanStop: boolean): { position: number; what: string }[] {
  const faults: { position: number; what: string }[] = []
  for (const [copy, other] of [
    [a, b],
    [b, a],
  ] as const) {
    if (typeof copy.value !== 'string' || copy.value === 'never') continue
    const rest = typeof other.value === 'string' ? 'the other copy is empty: the vote is lost' : 'the other is whole'
    faults.push({ position: copy.position, what: `copy ${copy.name}: ${copy.value}; ${rest}` })
  }
  if (faults.length > 0 || !cleanStop || sequenceOf(a) === sequenceOf(b)) return faults
  // The two copies of a replica's stored vote differ only during an update, and a clean stop waits until both are
  // written.
  const older = sequenceOf(a) < sequenceOf(b) ? a : b
  return [{ position: older.position, what: `copy ${older.name}: older than the other copy after a clean stop` }]
}

function sequenceOf({ value }: SlotCopy): number {
  return typeof value === 'string' ? 0 : value.sequence
}
