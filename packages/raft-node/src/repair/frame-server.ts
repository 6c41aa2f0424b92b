/**
 * Serves entries to replicas that cannot read them from their own disks.
 *
 * Sends only entries that are durable and verified locally, and that are committed or lead to the exact entry at which
 * the requester's hole ends. Other entries could belong to a history that is about to be replaced. Concurrency is
 * limited; excess requests get the response `busy`.
 */
import { type GroupLog, LogDamaged, LogError, readPosition } from '@millrace/log-store'
import type { ReplicaPlacements } from '../group/replica-placements.ts'
import { FETCH_CHUNK_BYTES_MAX, type FrameAnswer, type FrameRequest } from '../peers/frame-calls.ts'
import type { RepairTraffic } from './repair-budget.ts'

/** Maximum concurrent disk reads for peers' repair requests. */
const FRAME_READS_MAX = 4

/** The local replica that serves a repair request. */
export interface FrameHolder {
  readonly replicaId: number
  readonly halted: string | undefined
  readonly places: Pick<ReplicaPlacements, 'admits'>
  /** The raw log, whose reads fail immediately on damage. Two replicas that waited for repairs could deadlock. */
  readonly storedLog: GroupLog
  readonly repair: { repairNewDamage(): void }
  readonly stepper: { readonly storedCommit: number }
}

export class FrameServer {
  readonly #traffic: Pick<RepairTraffic, 'framesServed'>
  #reading = 0

  constructor(traffic: Pick<RepairTraffic, 'framesServed'>) {
    this.#traffic = traffic
  }

  /** @param replica the local replica of the requested Raft group, if any */
  async answer(fromNode: number, request: FrameRequest, replica: FrameHolder | undefined): Promise<FrameAnswer> {
    if (replica === undefined || request.to !== replica.replicaId) {
      return { status: 'absent' }
    }
    if (!replica.places.admits(request.from, fromNode)) return { status: 'absent' }
    if (replica.halted !== undefined) return { status: 'damaged' }
    if (this.#reading >= FRAME_READS_MAX) return { status: 'busy' }
    this.#reading += 1
    try {
      const read = request.last.term === 0 ? readCommitted : readUpToEntry
      const answer = await read(replica, { ...request, bytesMax: Math.min(request.bytesMax, FETCH_CHUNK_BYTES_MAX) })
      if (answer.status === 'frames') this.#traffic.framesServed += answer.frames.length
      return answer
    } catch (error) {
      if (error instanceof LogError) return { status: error.code === 'DAMAGED' ? 'damaged' : 'absent' }
      throw error
    } finally {
      this.#reading -= 1
      replica.repair.repairNewDamage()
    }
  }
}

async function readUpToEntry(replica: FrameHolder, { first, last, bytesMax }: FrameRequest): Promise<FrameAnswer> {
  const { storedLog: log } = replica
  if (first <= log.base.index || last.index > log.durable.index || first > last.index) return { status: 'absent' }
  if (last.index > replica.stepper.storedCommit) {
    const { term, chain } = await readPosition(log, last.index)
    if (term !== last.term || chain !== last.chain) return { status: 'differs' }
  }
  return { status: 'frames', frames: await log.read(first, last.index + 1, bytesMax) }
}

/**
 * Reads the first committed entries of the requested range, skipping those that are trimmed or damaged locally.
 * Responds `absent` only if no entry of the range is readable, committed or not.
 */
async function readCommitted(replica: FrameHolder, { first, last, bytesMax }: FrameRequest): Promise<FrameAnswer> {
  const { storedLog: log, stepper } = replica
  const stored = Math.min(last.index, log.durable.index)
  const committed = Math.min(stored, stepper.storedCommit)
  for (let from = Math.max(first, log.base.index + 1); from <= stored; ) {
    try {
      const frames = await log.read(from, Math.max(from, committed) + 1, bytesMax)
      if (from > committed) return { status: 'differs' }
      return { status: 'frames', frames, before: await readPosition(log, from - 1) }
    } catch (error) {
      if (!(error instanceof LogDamaged)) throw error
      from = error.hole.last.index + 1
    }
  }
  return { status: 'absent' }
}
