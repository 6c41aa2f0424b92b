/**
 * Recovers the log of one Raft group from its files. This module collects the facts, and recovery-table.ts decides what
 * they mean. Only obsolete files are touched: unfinished ones (`.new`) are deleted, and superseded segments go to the
 * trash.
 */

import { LogError } from '../contract/log-error.ts'
import type { LogPosition } from '../contract/log-position.ts'
import type { BaseRecord, RecoveredLog } from '../contract/log-store.ts'
import { type Disk, listIfExists } from '../disk/disk.ts'
import { readBaseFile } from '../files/base-file.ts'
import type { MarkEntry } from '../files/mark-file.ts'
import { segmentFileName } from '../files/segment-header.ts'
import type { VoteSlot } from '../files/vote-slot.ts'
import type { Redo, StoredJournal } from '../journal/stored-journal.ts'
import type { LogState, RecoveredGroup, Rewrite } from '../log/log-state.ts'
import { discardSegment } from '../log/segment-trash.ts'
import { groupFolder, type StoreContext } from '../log/store-context.ts'
import type { DamagedWrite } from '../segments/last-write.ts'
import { damaged, FILE_MISSING, type OpenedSegment, openSegments } from '../segments/live-segments.ts'
import { type Segment, segmentPath } from '../segments/segment.ts'
import type { SegmentScan } from '../segments/segment-scanner.ts'
import { TermRuns } from '../segments/term-runs.ts'
import { recoverConfigurations } from './recovered-configurations.ts'
import { recoverPatches } from './recovered-patches.ts'
import { type EndEvidence, judgeEnd, judgeLoss, judgeNewest, judgeReplica, uncertainEndOf } from './recovery-table.ts'
import { recoverSealed, segmentFrom } from './sealed-segments.ts'
import { type ScannedSegment, scanFile } from './segment-scans.ts'

/**
 * In a segment written over an older file, recovery searches at least this many bytes past the apparent end for further
 * rounds.
 */
const LOOK_AHEAD_BYTES_MIN = 16 * 1_048_576

export type GroupRecovery =
  | { readonly kind: 'nothing' }
  | { readonly kind: 'refused'; readonly reason: LogError }
  /** The replica was dropped, but its folder still exists. */
  | { readonly kind: 'discard' }
  | RecoveredGroup

export interface StopEvidence {
  readonly mark: MarkEntry | undefined
  readonly cleanStop: boolean
  /** Whether a damaged last write leaves a doubt, instead of being dropped. */
  readonly doubtsLastWrite: boolean
  readonly journal: StoredJournal
}

/** Recovers a Raft group, or returns the reason why it must not run. */
export async function recoverGroup(
  context: StoreContext,
  storeFolder: string,
  group: number,
  stop: StopEvidence,
): Promise<GroupRecovery> {
  const folder = groupFolder(storeFolder, group)
  try {
    const names = await removeLeftovers(context.disk, folder)
    const slot = context.votes.slotOf(group)
    const file = await readBaseFile(context.disk, folder)
    const matches =
      file !== null && typeof file !== 'string' && file.group === group && file.replicaId === slot?.replicaId
    const evidence = file === null ? 'none' : typeof file === 'string' ? 'damaged' : matches ? 'valid' : 'foreign'
    const verdict = judgeReplica(
      slot,
      evidence,
      names.some(name => name.endsWith('.log')),
    )
    switch (verdict) {
      case 'nothing':
      case 'discard':
        return { kind: verdict }
      case 'voteLost':
        return replicaLost(`${folder}: its slot in the vote file is lost, and with it the vote that this replica gave`)
      case 'folderLost':
        return replicaLost(`${folder}: the log of replica ${slot?.replicaId} of group ${group} is missing`)
      case 'baseDamaged':
        return {
          kind: 'refused',
          reason: damaged(`${folder}/base`, 'the base record is damaged or belongs to another replica'),
        }
      case 'open':
      case 'finishCreation':
        if (slot === undefined || file === null || typeof file === 'string')
          throw new RangeError(`no evidence for ${verdict}`)
        return await recoverLog(
          context,
          folder,
          { group, slot, base: file.base, names, ...stop },
          verdict === 'finishCreation',
        )
    }
  } catch (error) {
    if (error instanceof LogError) return { kind: 'refused', reason: error }
    throw error
  }
}

interface LogEvidence extends StopEvidence {
  readonly group: number
  readonly slot: VoteSlot
  readonly base: BaseRecord
  readonly names: readonly string[]
}

async function recoverLog(
  context: StoreContext,
  folder: string,
  evidence: LogEvidence,
  finishCreation: boolean,
): Promise<GroupRecovery> {
  const { group, slot, base } = evidence
  const { named, opened, missing } = await openSegments(context.disk, folder, group, evidence.names, base)
  if (missing.length > 0) assertNewestIsKnown(opened, evidence.mark)
  const terms = new TermRuns()
  const segments = await recoverSealed(context, opened, base, terms)
  const newest = opened.at(-1)
  const scan = newest === undefined ? null : await scanNewest(context, newest, segments, evidence)
  const lastSegment = segments.at(-1)
  const end = endOfLog(lastSegment, scan, base)
  if (scan !== null) terms.addScan(scan, end.index)
  const names = [...evidence.names, ...missing.map(segmentFileName)]
  const { patches, dead: deadPatches } = await recoverPatches(context, folder, group, base, names)
  for (const patch of patches) terms.addPatch(patch)
  const round = scan?.lastRound ?? null
  const found = endEvidenceOf(end, lastSegment, scan, base)
  const redo = evidence.journal.redo({ group, replicaId: slot.replicaId, generation: found.generation, end })
  const last = redo.end
  for (const { frame } of redo.frames) terms.add(frame.header.index, frame.header.term)
  const votedTerm = Math.max(scan?.newest?.term ?? 0, redo.ballotTerm)
  if (votedTerm > slot.term) {
    return replicaLost(
      `${folder}: the vote file is older than the log (term ${slot.term}, the log was written in ${votedTerm})`,
    )
  }
  const verdict = judgeEnd({ ...found, lastIndex: last.index, lastTerm: last.term }, redo.promised, evidence.cleanStop)
  if (verdict === 'contradiction')
    throw damaged(folder, `entry ${last.index} has term ${last.term}, but the mark has another term for it`)
  const commit = Math.max(base.index, Math.min(Math.max(scan?.newest?.commit ?? 0, redo.commit), last.index))
  if (lastSegment !== undefined && scan !== null) setLastSegmentEnd(lastSegment, scan, end)
  const parts = { base, segments, patches, durable: end }
  const { configurations, unread } = await recoverConfigurations(context, parts, scan, commit)
  const dead = [...named.dead.map(name => segmentPath(folder, name.base, name.generation)), ...deadPatches]
  for (const path of dead) await discardSegment(context, group, path)
  const isUnproven = mayBeUnsynced(redo, evidence.mark, found)
  const rewrites = (verdict === 'rewriteLastRound' || isUnproven) && end.index > base.index
  const rewrite = withRedo(rewrites ? removeLastRound(lastSegment!, scan, base) : null, end, redo)
  const lost = verdict === 'uncertain' ? redo.promised : undefined
  const { unattributedLoss } = evidence.journal
  const damagedWrite = damagedWriteOf(context, lastSegment, scan, evidence)
  const loss = judgeLoss(slot, last, { lost, unattributedLoss, damagedWrite })
  const changed = { ...slot, ...loss }
  const ballot = { term: changed.term, vote: changed.vote }
  const state: LogState = {
    group,
    replicaId: slot.replicaId,
    folder,
    base,
    segments,
    patches,
    end: rewrite?.before ?? end,
    configurations: configurations.filter(frame => frame.header.index <= (rewrite?.before ?? end).index),
    unreadConfiguration: unread,
    ballot,
    commit,
    // Count the generation of a missing newest segment as used. If an operator puts the file back, it must not share a
    // generation with a segment created since.
    generation: Math.max(named.highestGeneration, lost?.generation ?? 0),
    roundNumber: round?.record.number ?? 0,
    closedByRecovery: (verdict !== 'writeOn' || redo.isJournaled) && lastSegment !== undefined,
  }
  const uncertainUntil = uncertainEndOf(changed)
  const recovered: RecoveredLog = {
    replicaId: slot.replicaId,
    base,
    last,
    ballot,
    commit,
    terms: terms.within(base.index, last.index),
    configurations,
    ...(unread === 0 ? {} : { unreadConfiguration: unread }),
    ...(uncertainUntil && { uncertainUntil }),
  }
  return { kind: 'log', state, rewrite, loss, finishCreation, recovered }
}

/**
 * Checks that the segments after a missing file belong to this log. They could come from another log, unless the mark
 * file records the generation of one of them.
 *
 * @throws LogError `DAMAGED`
 */
function assertNewestIsKnown(opened: readonly OpenedSegment[], mark: MarkEntry | undefined): void {
  const joined = opened.slice(1 + opened.findLastIndex(({ header }) => header === FILE_MISSING))
  if (joined.some(({ name }) => name.generation === mark?.generation)) return
  throw damaged(
    joined[0]!.path,
    'the segment before it is missing, and no mark shows that this one belongs to the same log',
  )
}

/**
 * Whether the last round, copied from the journal, may be only in the page cache. It is proven durable only if the mark
 * file has both its index and its byte position. The index alone may be durable just in the journal; the position alone
 * may refer to an earlier segment.
 */
function mayBeUnsynced(
  { isJournaled }: Redo,
  mark: MarkEntry | undefined,
  { generation, position, lastIndex }: EndEvidence,
): boolean {
  return isJournaled && (mark?.generation !== generation || mark.position !== position || mark.lastIndex < lastIndex)
}

/** The last write that may have had entries of the log, if it is damaged. Reports a damaged segment. */
function damagedWriteOf(
  { onProblem }: StoreContext,
  segment: Segment | undefined,
  scan: SegmentScan | null,
  { journal, doubtsLastWrite }: StopEvidence,
): DamagedWrite | undefined {
  if (!doubtsLastWrite) return undefined
  if (journal.isLastRecordDamaged) return 'unknown'
  if (scan?.stop.kind !== 'incomplete' || scan.stop.damagedWrite === undefined) return undefined
  onProblem(damaged(segment!.path, `the last write, at byte ${scan.stop.position}, is damaged`))
  return scan.stop.damagedWrite
}

/**
 * Deletes unfinished files.
 * @returns the other names in the Raft group's folder
 */
async function removeLeftovers(disk: Disk, folder: string): Promise<readonly string[]> {
  const names = (await listIfExists(disk, folder)) ?? []
  for (const name of names) if (name.endsWith('.new')) await disk.removeFile(`${folder}/${name}`)
  return names.filter(name => !name.endsWith('.new'))
}

/** Scans the newest segment and adds it to `segments`. */
async function scanNewest(
  context: StoreContext,
  opened: OpenedSegment,
  segments: Segment[],
  { mark, cleanStop }: StopEvidence,
): Promise<ScannedSegment> {
  const { header, path } = opened
  if (typeof header === 'string') throw damaged(path, `its header is unreadable: ${header}`)
  const segment = segmentFrom(opened, header)
  segments.push(segment)
  const isOfIt = mark?.generation === header.generation && mark.lastIndex > header.base.index
  const durableBefore = isOfIt ? mark.position : 0
  // Limit how far past the apparent log end to search for more rounds. One is missed only if damage starts after the
  // known durable position and spans more than two rounds.
  const bytes = Math.max(LOOK_AHEAD_BYTES_MIN, 2 * context.limits.roundBytesMax)
  const lookAhead = { bytes, durableEnd: durableBefore, isWhole: isOfIt && cleanStop }
  const scan = await scanFile(context, segment, { durableBefore, lookAhead })
  segment.gaps = scan.gaps
  if (judgeNewest({ hasRound: scan.end > header.length, hasGap: scan.gaps.length > 0 }) === 'refuse') {
    const detail = scan.stop.kind === 'incomplete' ? scan.stop.detail : 'it ends there'
    throw damaged(path, `damaged at byte ${scan.stop.position}, after entry ${scan.last.index} (${detail})`)
  }
  return scan
}

/** The end of the log. If it is below the base, the log is empty and ends at the base. */
function endOfLog(segment: Segment | undefined, scan: SegmentScan | null, base: BaseRecord): LogPosition {
  if (segment === undefined || scan === null || scan.last.index < base.index) return base
  if (scan.last.index === base.index && scan.last.chain !== base.chain) {
    throw damaged(segment.path, `entry ${base.index} does not match the base record`)
  }
  return scan.last
}

function endEvidenceOf(
  end: LogPosition,
  segment: Segment | undefined,
  scan: SegmentScan | null,
  base: BaseRecord,
): EndEvidence {
  const generation = Math.max(segment?.header.generation ?? 0, base.voidBelow)
  const endsClean = (scan?.stop.kind ?? 'end') === 'end' && end.index === (scan?.last.index ?? end.index)
  return { generation, lastIndex: end.index, lastTerm: end.term, position: scan?.end ?? 0, endsClean }
}

function setLastSegmentEnd(segment: Segment, scan: SegmentScan, end: LogPosition): void {
  segment.limit = end.index
  segment.end = scan.end
  segment.framesEnd = scan.framesEnd
  segment.lastRound = scan.lastRound?.record.position ?? 0
  segment.index = scan.index
}

/** Removes the last round from its segment, as far as it is above the base, so that it can be written again. */
function removeLastRound(segment: Segment, scan: SegmentScan | null, base: BaseRecord): Rewrite | null {
  const round = scan?.lastRound
  if (round === null || round === undefined) return null
  const before = round.before.index < base.index ? base : round.before
  segment.limit = before.index
  segment.framesEnd = round.framesEndBefore
  return { frames: round.frames.filter(frame => frame.header.index > before.index), before }
}

/**
 * Merges the last round, if it must be rewritten, and the journaled frames into one round. That round starts a new
 * generation, so one atomic write both stores the frames and makes their copies in the journal obsolete.
 */
function withRedo(lastRound: Rewrite | null, end: LogPosition, redo: Redo): Rewrite | null {
  const frames = [...(lastRound?.frames ?? []), ...redo.frames.map(({ frame }) => frame)]
  return frames.length === 0 ? null : { frames, before: lastRound?.before ?? end }
}

function replicaLost(what: string): GroupRecovery {
  return { kind: 'refused', reason: new LogError('REPLICA_LOST', `${what}. This replica must never vote again`) }
}
