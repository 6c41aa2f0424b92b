/**
 * Problems of this node that need an operator. Each kind has a function that derives its problems from the current
 * state, so a problem that is solved is no longer listed.
 */
import type { StartedGroup, Topics } from '@millrace/topics'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { isRemovalBegun } from '../cluster/removal.ts'
import { damagedRecords } from './damaged-records.ts'
import { diskFillText } from './disk-fill.ts'

interface NodeProblem {
  /** Machine-readable problem code, stable across versions. */
  readonly code: string
  /** The problem, and what to do about it. */
  readonly message: string
}

type ProblemSource = (context: BrokerContext) => readonly NodeProblem[]

/** Problem detectors, most severe first. */
const SOURCES: readonly ProblemSource[] = [
  haltedReplicas,
  refusedReplicas,
  asideFiles,
  waitingCopies,
  doubts,
  unreadableRecords,
  heldJobs,
  blockedPartitions,
  waitingLetters,
  stuckDisk,
  fillingDisk,
  fullMemory,
  outOfTouch,
  providersAway,
  certificateEnds,
  unreachablePeers,
  clockInDoubt,
  lateRecords,
  begunRemoval,
]

export function nodeProblems(context: BrokerContext): readonly NodeProblem[] {
  return SOURCES.flatMap(source => source(context))
}

function haltedReplicas({ topics }: BrokerContext): readonly NodeProblem[] {
  return topics.replicas().flatMap(({ topic, partition, handle }) => {
    const { halted, applyFailure } = handle.status()
    const name = topic === '' ? 'the catalogue' : `${topic}/${partition}`
    if (halted !== undefined)
      return [{ code: 'REPLICA_HALTED', message: `its replica of ${name} has halted: ${halted}` }]
    if (applyFailure === undefined) return []
    const where = `at entry ${applyFailure.index}: ${applyFailure.reason}`
    if (!applyFailure.isEverywhere)
      return [{ code: 'REPLICA_HALTED', message: `its replica of ${name} has halted ${where}` }]
    const advice = `No record is lost: install a version that can apply the entry, or see millrace cluster lost-range ${topic} ${partition}`
    return [{ code: 'PARTITION_HALTED', message: `${name} has halted on all replicas ${where}. ${advice}` }]
  })
}

function refusedReplicas({ failedReplicas }: BrokerContext): readonly NodeProblem[] {
  return failedReplicas().map(({ group, reason }) => ({ code: 'REPLICA_CLOSED', message: `group ${group}: ${reason}` }))
}

function asideFiles({ topics, logStore }: BrokerContext): readonly NodeProblem[] {
  const waiting = new Set(
    topics.asideFolders.length === 0 ? [] : copiesWithoutSpace(topics).map(({ handle }) => handle.group),
  )
  return topics.asideFolders.flatMap(({ group, isForked, path }) => {
    if (isForked) {
      const message = `its replica of group ${group} had another history than the majority, and acknowledged records may be only in ${path}: millrace log dump lists its entries. Save what you need, and delete that folder`
      return { code: 'FORK_SET_ASIDE', message }
    }
    const message = `the old files of group ${group} fill its disk until their rebuild ends: add space, or delete ${path}`
    return logStore?.acceptsAppends === false || waiting.has(group) ? { code: 'REBUILD_LACKS_SPACE', message } : []
  })
}

function waitingCopies({ topics }: BrokerContext): readonly NodeProblem[] {
  const [first, ...others] = copiesWithoutSpace(topics)
  if (first === undefined) return []
  const more = others.length === 0 ? '' : ` and ${others.length} more`
  const message = `its disk has no space for the new replica of ${first.topic}/${first.partition}${more}: add space, or delete data`
  return [{ code: 'COPY_LACKS_SPACE', message }]
}

function copiesWithoutSpace(topics: Topics): readonly StartedGroup[] {
  return topics.replicas().filter(({ handle }) => handle.status().lacksSpace === true)
}

function doubts({ topics }: BrokerContext): readonly NodeProblem[] {
  return topics.replicas().flatMap(({ topic, partition, handle }) => {
    if (handle.leaderNode !== 0 || handle.status().isInDoubt !== true) return []
    const name = topic === '' ? 'the catalogue' : `${topic}/${partition}`
    const message = `its last writes to ${name} are lost, and may have been acknowledged: start all nodes with a replica. If one is gone for good, see millrace cluster accept --lost-writes`
    return [{ code: 'WRITES_IN_DOUBT', message }]
  })
}

function unreadableRecords({ topics }: BrokerContext): readonly NodeProblem[] {
  return damagedRecords(topics).map(message => ({ code: 'RECORDS_DAMAGED', message }))
}

function heldJobs({ topics }: BrokerContext): readonly NodeProblem[] {
  return topics.replicas().flatMap(({ topic, partition, handle }) => {
    if (!handle.leading || handle.status().isHeld !== true) return []
    const message = `the jobs, scheduled records and flows of ${topic}/${partition} are held, because they may repeat after its lost range: seek or cancel what was done, then run millrace cluster lost-range ${topic} ${partition} --resume`
    return [{ code: 'JOBS_HELD', message }]
  })
}

function blockedPartitions({ topics }: BrokerContext): readonly NodeProblem[] {
  const groups = topics.memory.exceedsShare('deferredRecords') ? topics.consumers.progress() : []
  return groups.flatMap(({ topic, partition, group, isWindowStuck }) => {
    const message = `group ${group} hands out no new records of ${topic}/${partition}, because blocked keys have used up their memory: millrace groups describe ${topic} ${group} names the key. Unblock or erase it, or raise limits.stateBytesMax`
    return isWindowStuck ? { code: 'KEYS_BLOCK_GROUP', message } : []
  })
}

function waitingLetters({ topics }: BrokerContext): readonly NodeProblem[] {
  return topics.consumers.stuckLetters().map(({ topic, group, reason }) => ({
    code: 'LETTERS_WAIT',
    message: `dead letters of group ${group} of ${topic} cannot be sent: ${reason}`,
  }))
}

/** Duration after which an unfinished disk write is reported. Shorter stalls are normal on a busy machine. */
const STUCK_MS = 10_000

/** Detects a hung disk. Under low traffic nothing else reveals it: the node responds and its replicas barely lag. */
function stuckDisk({ logStore }: BrokerContext): readonly NodeProblem[] {
  const stuckMs = logStore?.stats().stuckMs ?? 0
  if (stuckMs < STUCK_MS) return []
  const message = `its disk has not finished a write for ${Math.round(stuckMs / 1_000)} s, so its replicas store nothing: check the disk`
  return [{ code: 'DISK_STUCK', message }]
}

function fillingDisk(context: BrokerContext): readonly NodeProblem[] {
  const message = diskFillText(context)
  return message === undefined ? [] : [{ code: 'DISK_FILLS', message }]
}

/**
 * Reports that the memory budget for replica state is full. Leaders on other nodes derive this node's memory pressure
 * from the problem code.
 */
function fullMemory({ topics: { memory } }: BrokerContext): readonly NodeProblem[] {
  const { level } = memory
  if (level === 'free') return []
  const { message } = memory.refusal('new flows, scheduled records, ids or groups')
  return [{ code: level === 'full' ? 'MEMORY_FULL' : 'MEMORY_EXHAUSTED', message }]
}

function outOfTouch({ isOutOfTouch }: BrokerContext): readonly NodeProblem[] {
  if (isOutOfTouch?.() !== true) return []
  const message =
    'it does not hear from a leader of the catalogue, and accepts tokens only for the state of the cluster'
  return [{ code: 'OUT_OF_TOUCH', message }]
}

function providersAway({ providers }: BrokerContext): readonly NodeProblem[] {
  return (providers?.states() ?? []).flatMap(({ issuer, keys, awaySinceMs, reason }) => {
    if (awaySinceMs === undefined) return []
    if (keys === 0)
      return [
        {
          code: 'PROVIDER_KEYS_MISSING',
          message: `it has no keys of ${issuer}, and accepts none of its tokens: ${reason}`,
        },
      ]
    const since = new Date(awaySinceMs).toISOString()
    return [
      {
        code: 'PROVIDER_AWAY',
        message: `it could not fetch keys from ${issuer} since ${since}, and keeps using the cached ones: ${reason}`,
      },
    ]
  })
}

function certificateEnds({ tls }: BrokerContext): readonly NodeProblem[] {
  return tls?.problem === undefined ? [] : [{ code: 'CERTIFICATE_ENDS', message: tls.problem }]
}

function begunRemoval(context: BrokerContext): readonly NodeProblem[] {
  if (!isRemovalBegun(context)) return []
  return [{ code: 'BEING_REMOVED', message: 'it is being removed: leave it running until remove-node succeeds' }]
}

function unreachablePeers(context: BrokerContext): readonly NodeProblem[] {
  return unreachableNodes(context).map(message => ({ code: 'PEER_UNREACHABLE', message }))
}

/** Other nodes of the cluster that this one cannot reach, each with its address and the reason. */
export function unreachableNodes({
  nodeId,
  members,
  isConnected,
  connectionProblem,
}: UnreachableContext): readonly string[] {
  return members.nodes().flatMap(({ node, awaited, removed }) => {
    if (awaited || removed || node === nodeId || isConnected(node)) return []
    const reason = connectionProblem(node)
    return [`node ${node} cannot be reached${reason === undefined ? '' : ` at ${reason}`}`]
  })
}

type UnreachableContext = Pick<BrokerContext, 'nodeId' | 'members' | 'isConnected' | 'connectionProblem'>

/**
 * Release delay at which scheduled records are reported as late. It is normally milliseconds, or seconds after a
 * failover.
 */
const LATE_MS = 10_000

function lateRecords({ topics, logStore }: BrokerContext): readonly NodeProblem[] {
  const why = logStore?.acceptsAppends === false ? 'the disk is nearly full' : 'the log of the node may say why'
  return topics.schedules.progress().flatMap(({ topic, partition, lateMs }) => {
    if (lateMs < LATE_MS) return []
    const message = `scheduled records of ${topic}/${partition} are ${Math.round(lateMs / 1_000)} s late: ${why}`
    return [{ code: 'SCHEDULE_LATE', message }]
  })
}

function clockInDoubt({ topics }: BrokerContext): readonly NodeProblem[] {
  const { clockDoubt } = topics.retention()
  if (clockDoubt === undefined) return []
  const message = `the clock of this node ${clockDoubt}: set it right, by NTP on all nodes; until then its records get the time that most nodes agree on`
  return [{ code: 'CLOCK_IN_DOUBT', message }]
}
