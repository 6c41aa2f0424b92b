/**
 * Verifies one Raft group: the evidence that its replica exists, its base record, each segment and how they fit
 * together, and the end of its log compared with the mark file. Uses the decisions of recovery, so that a log is intact
 * here exactly if a start would lose nothing.
 */

import type { BaseRecord } from '../contract/log-store.ts'
import type { BaseFile } from '../files/base-file.ts'
import type { Redo } from '../journal/stored-journal.ts'
import { groupFolder } from '../log/store-context.ts'
import { judgeEnd, judgeReplica } from '../recovery/recovery-table.ts'
import type { LiveSegmentName } from '../segments/live-segments.ts'
import { FILE_MISSING } from '../segments/live-segments.ts'
import { isPatched, type Patch } from '../segments/log-ranges.ts'
import { segmentPath } from '../segments/segment.ts'
import { type GroupFiles, listGroupFiles } from './group-files.ts'
import { faultOf } from './segment-file.ts'
import { DAMAGED_LAST_WRITE, doubtsLastWrite, type NodeEvidence, type VerifyContext } from './verify-context.ts'
import { verifyBase, verifyJoint } from './verify-joints.ts'
import { verifyPatches } from './verify-patches.ts'
import { type CheckedSegment, verifySegment } from './verify-segment.ts'

export async function verifyGroup(context: VerifyContext, group: number, evidence: NodeEvidence): Promise<void> {
  const { disk, logDir, findings } = context
  const folder = groupFolder(logDir, group)
  const files = await listGroupFiles(disk, folder, group)
  const base = judgeEvidence(context, files, group, evidence)
  if (base === 'gone') return
  findings.counts.groups++
  remarkOnFiles(context, files)
  const checked: CheckedSegment[] = []
  let before: CheckedSegment | null = null
  const patches = await verifyPatches(context, files, group, base ?? { index: 0, voidBelow: 0 })
  for (const [at, name] of files.segments.live.entries()) {
    if (files.missing.some(({ base: index, generation }) => index === name.base && generation === name.generation)) {
      reportMissing(context, name, files, patches)
      before = null
      continue
    }
    const next = files.segments.live[at + 1]
    const task = { folder, group, baseIndex: files.baseIndex, patches, next, cleanStop: evidence.mark?.clean ?? false }
    const segment = await verifySegment(context, name, task)
    if (segment !== null) {
      checked.push(segment)
      if (at === 0 || before !== null) await verifyJoint(context, before, segment, base)
      if (at < files.segments.live.length - 1) assertReachesLimit(context, segment)
    }
    before = segment
  }
  if (base === null) return
  const redo = evidence.journal.redo({
    group,
    replicaId: evidence.slots.get(group)?.replicaId ?? 0,
    generation: before?.header.generation ?? base.voidBelow,
    end: before === null || before.scan.last.index < base.index ? base : before.scan.last,
  })
  findings.counts.frames += redo.frames.length
  const isEmpty = files.segments.live.length === 0
  findings.extents.push({
    group,
    baseIndex: base.index,
    baseOffset: base.nextOffset,
    lastIndex: isEmpty || before?.whole ? redo.end.index : null,
  })
  await verifyBase(context, `${folder}/base`, base, checked)
  if (before !== null) verifyLastSegment(context, before, patches, base, group, { ...evidence, redo })
  else if (isEmpty) verifyEmptyLog(context, folder, base, group, { ...evidence, redo })
}

interface GroupEvidence extends NodeEvidence {
  readonly redo: Redo
}

/** Reports a missing segment that a later one continues. */
function reportMissing(
  { findings }: VerifyContext,
  { base, generation, limit }: LiveSegmentName,
  { folder, baseIndex }: GroupFiles,
  patches: readonly Patch[],
): void {
  const first = Math.max(base, baseIndex) + 1
  const path = segmentPath(folder, base, generation)
  if (isPatched(patches, first, limit))
    findings.repairedBy(path, 0, `${FILE_MISSING}; entries ${first} to ${limit} are in patches`)
  else findings.damaged(path, 0, `${FILE_MISSING}; entries ${first} to ${limit} are missing`)
}

/**
 * Cross-checks a replica's vote file slot, base file and segments.
 * @returns the base record, null if there is no usable one, or `gone` if there is nothing to verify
 */
function judgeEvidence(
  { findings, logDir }: VerifyContext,
  { base, folder, segments }: GroupFiles,
  group: number,
  { slots }: NodeEvidence,
): BaseRecord | null | 'gone' {
  const slot = slots.get(group)
  const path = `${folder}/base`
  const hasSegments = segments.live.length + segments.dead.length > 0
  const kind = base === null ? 'none' : typeof base === 'string' ? 'damaged' : kindOf(base, group, slot?.replicaId)
  if (kind === 'damaged') findings.damaged(path, 0, `base record: ${String(base)}`)
  switch (judgeReplica(slot, kind, hasSegments)) {
    case 'nothing':
      findings.note(folder, 'the creation of this replica was interrupted before it could vote')
      return 'gone'
    case 'discard':
      if (base !== null || hasSegments)
        findings.note(folder, 'the replica was dropped; the next start moves the folder to the trash')
      return 'gone'
    case 'voteLost':
      findings.damaged(`${logDir}/votes`, 0, `the slot of group ${group} is lost, and with it the replica's vote`)
      break
    case 'folderLost':
      findings.damaged(path, 0, `the log of replica ${slot?.replicaId} of group ${group} is missing`)
      break
    case 'baseDamaged':
      if (kind === 'foreign') findings.damaged(path, 0, 'base record: of another group or replica')
      break
    case 'finishCreation':
      findings.note(
        folder,
        'the creation of this replica was interrupted at its last step; the next start completes it',
      )
      break
    case 'open':
      break
  }
  return base === null || typeof base === 'string' ? null : base.base
}

/**
 * Checks the Raft group and replica id in the file that stores a log's base. Accepts any replica id if the vote file
 * does not say which one to expect.
 */
function kindOf(base: BaseFile, group: number, replicaId: number | undefined): 'valid' | 'foreign' {
  return base.group === group && (replicaId === undefined || base.replicaId === replicaId) ? 'valid' : 'foreign'
}

function remarkOnFiles({ findings }: VerifyContext, files: GroupFiles): void {
  const { folder, segments, unfinished, strayIndexes, unknown } = files
  for (const { base, generation } of segments.dead)
    findings.note(segmentPath(folder, base, generation), 'it is no longer used; the next start moves it to the trash')
  for (const name of unfinished) findings.note(`${folder}/${name}`, 'it is unfinished; the next start deletes it')
  for (const name of strayIndexes) findings.note(`${folder}/${name}`, 'the index of a segment that does not exist')
  for (const name of unknown) findings.skipped(`${folder}/${name}`, 'not a file of the log')
}

/** A sealed segment must contain all entries up to the start of the next one. */
function assertReachesLimit({ findings }: VerifyContext, { scan, limit, path }: CheckedSegment): void {
  const { stop, last } = scan
  const { position, what } = faultOf(stop)
  if (last.index < limit) {
    if (stop.kind !== 'damaged')
      findings.damaged(path, position, `${what}; entries ${last.index + 1} to ${limit} are missing`)
  } else if (stop.kind === 'incomplete' && scan.gaps.at(-1)?.resumeAt !== null) {
    findings.note(path, `byte ${position}: ${what}; above entry ${limit}, nothing of the log is lost`)
  }
}

/** Verifies the end of the log, where an incomplete round may be normal. */
function verifyLastSegment(
  context: VerifyContext,
  segment: CheckedSegment,
  patches: readonly Patch[],
  base: BaseRecord,
  group: number,
  evidence: GroupEvidence,
): void {
  const { findings, logDir } = context
  const { header, scan, path } = segment
  const { stop, last, end, newest } = scan
  const { position, what } = faultOf(stop)
  if (stop.kind !== 'damaged' && end === header.length && last === header.base) {
    findings.damaged(path, position, `${what}; every segment starts with a complete round`)
    return
  }
  const slot = evidence.slots.get(group)
  const votedTerm = slot?.term ?? Number.POSITIVE_INFINITY
  if (Math.max(newest?.term ?? 0, evidence.redo.ballotTerm) > votedTerm)
    findings.damaged(
      `${logDir}/votes`,
      0,
      `older than the log of group ${group}: term ${votedTerm} below that of its end`,
    )
  if (!segment.whole) return
  verifyConfiguration(context, segment, patches, base)
  const ended = evidence.redo.end
  const endsClean = stop.kind === 'end'
  const found = {
    generation: header.generation,
    lastIndex: ended.index,
    lastTerm: ended.term,
    position: end,
    endsClean,
  }
  reportEnd(context, path, { position, what }, found, group, evidence)
  if (stop.kind !== 'incomplete' || isBelowMark(found, evidence)) return
  const isReplaced = evidence.redo.frames.length > 0
  const outcome = isReplaced ? 'the journal replaces' : 'was never acknowledged and will be dropped'
  if (stop.damagedWrite !== undefined && !isReplaced && doubtsLastWrite(evidence.mark))
    findings.damaged(path, position, `${what}; ${DAMAGED_LAST_WRITE}`)
  else findings.note(path, `byte ${position}: ${what}; an incomplete last round, which ${outcome}`)
}

function verifyEmptyLog(
  context: VerifyContext,
  folder: string,
  base: BaseRecord,
  group: number,
  evidence: GroupEvidence,
): void {
  const found = { generation: base.voidBelow, lastIndex: base.index, lastTerm: base.term, position: 0, endsClean: true }
  reportEnd(context, folder, { position: 0, what: 'there is no segment' }, found, group, evidence)
}

type FoundEnd = Parameters<typeof judgeEnd>[0]

function reportEnd(
  { findings }: VerifyContext,
  path: string,
  { position, what }: { readonly position: number; readonly what: string },
  found: FoundEnd,
  group: number,
  evidence: GroupEvidence,
): void {
  const mark = evidence.redo.promised
  if (isBelowMark(found, evidence)) {
    const known = `entry ${mark?.lastIndex}, generation ${mark?.generation}, is known to have been durable`
    findings.damaged(path, position, `${what}; the log ends at entry ${found.lastIndex}, but ${known}`)
  } else if (judgeEnd(found, mark, evidence.mark?.clean ?? false) === 'contradiction') {
    findings.damaged(
      path,
      position,
      `entry ${found.lastIndex} has term ${found.lastTerm}, but the mark has another term for it`,
    )
  }
  const slot = evidence.slots.get(group)
  if (slot !== undefined && slot.uncertainIndex > 0)
    findings.note(
      path,
      `entries up to ${slot.uncertainIndex} were missing at an earlier start; other replicas will restore them`,
    )
}

function isBelowMark(found: FoundEnd, { mark, redo }: GroupEvidence): boolean {
  return judgeEnd(found, redo.promised, mark?.clean ?? false) === 'uncertain'
}

/**
 * Each round record stores the index of the newest Raft configuration entry. Checks that the last round's is present in
 * the segment, its header or a patch. Holes are reported elsewhere.
 */
function verifyConfiguration(
  { findings }: VerifyContext,
  segment: CheckedSegment,
  patches: readonly Patch[],
  base: BaseRecord,
): void {
  const { header, scan, path } = segment
  const expected = scan.lastRound?.record.configurationIndex ?? 0
  const patched = patches.flatMap(({ source, configurations }) =>
    configurations.filter(frame => frame.header.index <= source.limit),
  )
  const all = [...header.configurations, ...scan.configurations, ...patched]
  const newest = all.reduce((highest, frame) => Math.max(highest, frame.header.index), 0)
  const wasInHole = isPatched(patches, expected, expected) || expected === scan.lastRound?.record.unread?.last
  if (expected > base.index && expected !== newest && !wasInHole)
    findings.damaged(path, 0, `the configuration at entry ${expected}, which its last round names, is missing`)
}
