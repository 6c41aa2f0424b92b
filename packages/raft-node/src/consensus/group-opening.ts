/**
 * Builds the Raft core's initial state from the recovered log and the state machine's checkpoint.
 *
 * The initial commit index is max(commit of the newest valid round, base index, a), where a is the checkpoint's applied
 * index if this log holds an entry with the checkpoint's (index, term). State copied from another replica proves
 * nothing about this log, so without such an entry it is ignored.
 *
 * If the log has unreadable ranges (holes), the core gets only their bounds.
 */
import {
  type BaseRecord,
  type GroupLog,
  LogDamaged,
  type LogPosition,
  type RecoveredLog,
  readPosition,
} from '@millrace/log-store'
import type { Entry, InitialHole, InitialState, Input, LogIndex, Term } from '@millrace/raft-core'
import { type Frame, FrameKind, framePayload } from '@millrace/record'
import { decodeGroupConfiguration } from '../group/configuration-codec.ts'
import { type EntryPayload, entriesOfFrames } from '../group/entry-frame.ts'
import type { GroupConfiguration } from '../group/group-handle.ts'
import { BIRTH_INDEX } from '../group/initial-record.ts'
import type { AppliedPosition } from '../group/machine-snapshots.ts'
import { UnfitError } from '../group/unfit-error.ts'
import { LogTail } from './log-tail.ts'

/** Bytes of recent entries handed to the core at start; older ones are fetched when they are needed. */
const PRELOAD_BYTES_MAX = 4 * 1024 * 1024
const READ_BYTES = 1024 * 1024

export interface GroupOpening {
  readonly initial: InitialState<EntryPayload>
  readonly tail: LogTail
  /** The configuration in force, and every later one in the log that is not known to be committed. */
  readonly configuration: GroupConfiguration
  readonly configurationIndex: LogIndex
  readonly unapplied: readonly GroupConfiguration[]
  /** Whether the state machine's state ends before the log begins, so that it must be fetched from another replica. */
  readonly isStateMissing: boolean
}

/**
 * Builds the Raft core's initial state from a recovered log.
 *
 * @param acceptsPeerState whether the state machine can restore another replica's state, so that its own may be missing
 * @throws UnfitError if the state machine has applied an entry that differs from the committed one
 * @throws Error if it needs entries that were trimmed
 */
export async function openGroup(
  log: GroupLog,
  machineApplied: AppliedPosition,
  acceptsPeerState = false,
): Promise<GroupOpening> {
  const { recovered } = log
  if (log.end.index !== recovered.last.index || log.end.chain !== recovered.last.chain) {
    throw new Error(`group ${log.group} was written since its log was recovered: reopen the log store first`)
  }
  const commit = await startCommit(log, machineApplied)
  const isStateMissing =
    acceptsPeerState && recovered.base.index > BIRTH_INDEX && machineApplied.index < recovered.base.index
  if (!isStateMissing && machineApplied.index > 0 && machineApplied.index < recovered.base.index) {
    throw new Error(
      `state ends at index ${machineApplied.index}, the log begins after ${recovered.base.index}: a checkpoint from another replica is needed`,
    )
  }
  const committed = recovered.configurations.filter(frame => frame.header.index <= commit)
  const newest = committed.at(-1)
  const later = recovered.configurations.filter(frame => frame.header.index > commit)
  const configuration = decodeGroupConfiguration(newest ? framePayload(newest) : recovered.base.configuration)
  const configurationIndex = newest?.header.index ?? recovered.base.configurationIndex
  const { tail, entries } = await readTail(log, commit)
  const applied = Math.min(Math.max(machineApplied.index, recovered.base.index), commit)
  return {
    initial: {
      hardState: { ...startBallot(recovered), commit },
      base: { index: recovered.base.index, term: recovered.base.term },
      lastIndex: recovered.last.index,
      terms: recovered.terms,
      configuration,
      configurationIndex,
      baseConfiguration: decodeGroupConfiguration(recovered.base.configuration),
      baseConfigurationIndex: recovered.base.configurationIndex,
      applied,
      entries,
      unappliedConfigIndexes: later.map(frame => frame.header.index),
      holes: initialHoles(log),
      stateMissing: isStateMissing,
      electedAtCreation: log.newborn && recovered.ballot.vote !== 0,
      ...(recovered.uncertainUntil === undefined ? {} : { uncertainUntil: recovered.uncertainUntil }),
    },
    isStateMissing,
    tail,
    configuration,
    configurationIndex,
    unapplied: later.map(frame => decodeGroupConfiguration(framePayload(frame))),
  }
}

/**
 * Builds the input that informs the core of a log trim. Configurations that were applied before the last restart are
 * not applied again, so the core cannot know which one is in force at the new base, and gets it from the base record.
 */
export function trimmedTo(base: BaseRecord): Extract<Input<EntryPayload>, { type: 'compacted' }> {
  const { index, term, configurationIndex } = base
  return {
    type: 'compacted',
    index,
    term,
    configuration: decodeGroupConfiguration(base.configuration),
    configurationIndex,
  }
}

/** The initial term and vote. The log's last term wins if the vote file holds an earlier one. */
function startBallot({ ballot, last }: RecoveredLog): { term: Term; vote: number } {
  return ballot.term >= last.term ? { term: ballot.term, vote: ballot.vote } : { term: last.term, vote: 0 }
}

/**
 * Describes the log's holes to the Raft core, including whether each may hide a configuration entry that recovery has
 * not read.
 */
function initialHoles({ holes, recovered }: GroupLog): readonly InitialHole[] {
  const unread = recovered.unreadConfiguration ?? 0
  return holes.map(({ before, last }) => ({
    first: before.index + 1,
    last: last.index,
    oneTerm: before.term === last.term,
    mayHoldConfiguration: last.index > recovered.commit || before.index < unread,
  }))
}

async function startCommit(log: GroupLog, applied: AppliedPosition): Promise<LogIndex> {
  const { recovered } = log
  const known = Math.max(recovered.commit, recovered.base.index)
  const term = termAt(log, applied.index)
  if (term === applied.term) return Math.min(recovered.last.index, Math.max(known, applied.index))
  if (term !== undefined && applied.index <= known && !(await isFillerAt(log, applied.index))) {
    throw new UnfitError(
      'stateDiffers',
      `state has applied index ${applied.index} of term ${applied.term}, the log holds term ${term} there`,
    )
  }
  return known
}

/** Whether an entry is a filler, whose term need not be that of the entry that it has replaced. */
async function isFillerAt(log: GroupLog, index: LogIndex): Promise<boolean> {
  if (index <= log.base.index) return false
  const read = await readable(log, index, index + 1)
  return !(read instanceof LogDamaged) && read[0]?.header.kind === FrameKind.filler
}

/** Term of a log entry or of the log's base. Undefined if the entry is not in the log or its term is unreadable. */
function termAt({ recovered: { base, last, terms }, holes }: GroupLog, index: LogIndex): Term | undefined {
  if (index === base.index) return base.term
  if (index < base.index || index > last.index) return undefined
  const hole = holes.find(each => each.before.index < index && index < each.last.index)
  if (hole !== undefined && hole.before.term !== hole.last.term) return undefined
  return terms.findLast(run => run.first <= index)?.term
}

/**
 * Reads the log from the commit index on, and keeps as many of the newest entries as the Raft core may get at startup.
 */
async function readTail(log: GroupLog, commit: LogIndex): Promise<{ tail: LogTail; entries: Entry<EntryPayload>[] }> {
  const { base, last } = log.recovered
  if (last.index === base.index) return { tail: new LogTail(log.group, base), entries: [] }
  if (commit === last.index) return { tail: new LogTail(log.group, last), entries: [] }
  const tail = new LogTail(log.group, await positionBelow(log, commit))
  let frames: Frame[] = []
  while (tail.lastIndex < last.index) {
    const read = await readable(log, tail.lastIndex + 1, last.index + 1)
    if (read instanceof LogDamaged) {
      tail.skip(read.hole.last)
      frames = []
    } else {
      for (const frame of read) tail.append(frame)
      frames = newest([...frames, ...read])
    }
  }
  return { tail, entries: entriesOfFrames(frames) }
}

/** The position after the last entry at or below `index` whose position is known. */
async function positionBelow(log: GroupLog, index: LogIndex): Promise<LogPosition> {
  try {
    return await readPosition(log, index)
  } catch (error) {
    if (!(error instanceof LogDamaged)) throw error
    return error.hole.before
  }
}

async function readable(log: GroupLog, from: LogIndex, to: LogIndex): Promise<readonly Frame[] | LogDamaged> {
  try {
    return await log.read(from, to, READ_BYTES)
  } catch (error) {
    if (error instanceof LogDamaged) return error
    throw error
  }
}

/** The longest suffix of `frames` within the byte limit for entries that the Raft core gets at startup. */
function newest(frames: Frame[]): Frame[] {
  let bytes = 0
  for (let i = frames.length - 1; i >= 0; i--) {
    bytes += frames[i]!.bytes.length
    if (bytes > PRELOAD_BYTES_MAX) return frames.slice(i + 1)
  }
  return frames
}
