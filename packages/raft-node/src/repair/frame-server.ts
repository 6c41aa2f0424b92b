/**
 * Serves entries to replicas that cannot read them from their own disks.
 *
 * Sends only entries that are durable and verified locally, and that are committed or lead to the exact entry at which
 * the requester's hole ends. Other entries could belong to a history that is about to be replaced. Concurrency is
 * limited; excess requests get the response `busy`.
 */
import { type GroupLog, LogDamaged, LogError } from '@millrace/log-store'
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
  readonly repair: { repairIfNeeded(): void }
  status(): { readonly commit: number }
}

export class FrameServer {
  readonly #traffic: Pick<RepairTraffic, 'framesServed'>
  #reading = 0

  constructor(traffic: Pick<RepairTraffic, 'framesServed'>) {
    this.#traffic = traffic
  }

  /** @param replica the local replica of the requested Raft group, if any */
  async answer(fromNode: number, request: FrameRequest, replica: FrameHolder | undefined): Promise<FrameAnswer> {
    if (replica === undefined || replica.halted !== undefined || request.to !== replica.replicaId) {
      return { status: 'absent' }
    }
    if (!replica.places.admits(request.from, fromNode)) return { status: 'absent' }
    if (this.#reading >= FRAME_READS_MAX) return { status: 'busy' }
    this.#reading += 1
    try {
      const answer = await read(replica, request)
      if (answer.status === 'frames') this.#traffic.framesServed += answer.frames.length
      return answer
    } catch (error) {
      if (error instanceof LogDamaged) replica.repair.repairIfNeeded()
      if (error instanceof LogError) return { status: error.code === 'DAMAGED' ? 'damaged' : 'absent' }
      throw error
    } finally {
      this.#reading -= 1
    }
  }
}

async function read(replica: FrameHolder, { first, last, bytesMax }: FrameRequest): Promise<FrameAnswer> {
  const { storedLog: log } = replica
  if (first <= log.base.index || last.index > log.durable.index || first > last.index) return { status: 'absent' }
  if (last.index > replica.status().commit) {
    const [end] = await log.read(last.index, last.index + 1, 1)
    const { term, chain } = end!.header
    if (term !== last.term || chain !== last.chain) return { status: 'differs' }
  }
  const frames = await log.read(first, last.index + 1, Math.min(bytesMax, FETCH_CHUNK_BYTES_MAX))
  return { status: 'frames', frames }
}
