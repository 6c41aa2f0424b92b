/**
 * One slot of the vote file: term and vote of a replica, the state of its creation, an uncertain end of its log, and
 * whether it is unfit.
 */
import type { UnfitCause } from '../contract/peer-recovery.ts'
import {
  allZero,
  type FormatFault,
  getU64,
  ifSafe,
  Magic,
  openStructure,
  sealStructure,
  setU64,
  startStructure,
} from './format.ts'

export const VOTE_SLOT_BYTES = 128
export const VOTE_BLOCK_BYTES = 4_096
export const VOTE_SLOTS_PER_BLOCK: number = VOTE_BLOCK_BYTES / VOTE_SLOT_BYTES

/** The state of a replica. It may vote only when it is `created`. */
export const ReplicaState = { intended: 0, created: 1, dropped: 2 } as const
export type ReplicaState = (typeof ReplicaState)[keyof typeof ReplicaState]

export interface VoteSlot {
  readonly slot: number
  readonly sequence: number
  readonly group: number
  readonly replicaId: number
  readonly state: ReplicaState
  readonly term: number
  readonly vote: number
  /** The log may have lost entries up to this index; 0 if no loss is suspected. */
  readonly uncertainIndex: number
  readonly uncertainTerm: number
  /** Whether the entries up to the uncertain end may never have been acknowledged. */
  readonly isDoubt?: boolean
  readonly unfit?: UnfitCause | undefined
  /** See `NewReplica.origin`. */
  readonly origin?: number
}

/** The slot of a replica whose log has a certain end. */
export const CERTAIN = { uncertainIndex: 0, uncertainTerm: 0, isDoubt: false } as const

/** By their stored numbers. */
const UNFIT_CAUSES = [undefined, 'lostEntries', 'stateDiffers', 'forked', 'olderFolder'] as const

export function encodeVoteSlot(slot: VoteSlot, into: Uint8Array): void {
  into.fill(0)
  const view = startStructure(into, Magic.vote)
  view.setUint8(6, slot.state)
  setU64(view, 8, slot.sequence)
  setU64(view, 16, slot.group)
  setU64(view, 24, slot.replicaId)
  setU64(view, 32, slot.term)
  setU64(view, 40, slot.vote)
  setU64(view, 48, slot.uncertainIndex)
  setU64(view, 56, slot.uncertainTerm)
  view.setUint8(64, slot.isDoubt === true ? 1 : 0)
  view.setUint8(65, UNFIT_CAUSES.indexOf(slot.unfit))
  setU64(view, 72, slot.origin ?? 0)
  view.setUint32(120, slot.slot, true)
  sealStructure(into)
}

/**
 * Decodes one copy of a replica's slot in the vote file. Returns `never` if nothing was ever written there, or the
 * reason why it is not valid.
 */
export function decodeVoteSlot(bytes: Uint8Array, slot: number): VoteSlot | 'never' | FormatFault {
  if (allZero(bytes)) return 'never'
  const view = openStructure(bytes, VOTE_SLOT_BYTES, Magic.vote)
  if (typeof view === 'string') return view
  const state = view.getUint8(6)
  const unfit = view.getUint8(65)
  const origin = getU64(view, 72)
  if (view.getUint32(120, true) !== slot || state > ReplicaState.dropped || unfit >= UNFIT_CAUSES.length)
    return 'invalid field or padding'
  return ifSafe({
    slot,
    sequence: getU64(view, 8),
    group: getU64(view, 16),
    replicaId: getU64(view, 24),
    state: state as ReplicaState,
    term: getU64(view, 32),
    vote: getU64(view, 40),
    uncertainIndex: getU64(view, 48),
    uncertainTerm: getU64(view, 56),
    ...(view.getUint8(64) === 1 && { isDoubt: true }),
    ...(unfit > 0 && { unfit: UNFIT_CAUSES[unfit] }),
    ...(origin > 0 && { origin }),
  })
}

/**
 * File position of one copy of a replica's slot in the vote file. Blocks come in pairs that hold the two copies of the
 * same slots.
 */
export function votePosition(slot: number, copy: 0 | 1): number {
  const block = 2 * Math.floor(slot / VOTE_SLOTS_PER_BLOCK) + copy
  return block * VOTE_BLOCK_BYTES + (slot % VOTE_SLOTS_PER_BLOCK) * VOTE_SLOT_BYTES
}

/** Decodes one of the two copies of a replica's slot in the vote file. */
export function readVoteSlot(file: Uint8Array, slot: number, copy: 0 | 1): ReturnType<typeof decodeVoteSlot> {
  const at = votePosition(slot, copy)
  return decodeVoteSlot(file.subarray(at, at + VOTE_SLOT_BYTES), slot)
}

/** The newer of the two copies of a slot in the vote file; null if neither is valid. */
export function newerCopy(a: VoteSlot | string, b: VoteSlot | string): VoteSlot | null {
  if (typeof a === 'string') return typeof b === 'string' ? null : b
  return typeof b === 'string' || a.sequence >= b.sequence ? a : b
}
