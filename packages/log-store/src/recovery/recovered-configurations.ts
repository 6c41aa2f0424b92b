/**
 * Finds a log's configuration entries at startup, and whether a relevant one is in a hole. A segment header contains
 * the preceding configurations, except any that was in a hole when the header was written. That one is in a patch file
 * or in its own segment.
 */
import { type Frame, FrameKind } from '@millrace/record'
import { lastUnreadable } from '../contract/frame-sequence.ts'
import type { StoreContext } from '../log/store-context.ts'
import { damaged } from '../segments/live-segments.ts'
import { holesOf, isPatched, type LogParts } from '../segments/log-ranges.ts'
import { type Segment, segmentOf } from '../segments/segment.ts'
import { judgeUnreadConfiguration } from './recovery-table.ts'
import { assertOneHistory, type ScannedSegment, scanWhole } from './segment-scans.ts'

export interface RecoveredConfigurations {
  /** The newest configuration frame at or below the commit index, and all later ones, in order. */
  readonly configurations: readonly Frame[]
  /** Up to this index, a hole may hide a Raft configuration newer than the recovered ones; 0 if no hole can. */
  readonly unread: number
}

/** @throws LogError `DAMAGED` if the configuration that the newest round names is missing, and no hole explains that */
export async function recoverConfigurations(
  context: StoreContext,
  parts: LogParts,
  scan: ScannedSegment | null,
  commit: number,
): Promise<RecoveredConfigurations> {
  const known = new Map<number, Frame>()
  const add = (frame: Frame): void => {
    const { index } = frame.header
    if (index > parts.base.index && index <= parts.durable.index) known.set(index, frame)
  }
  for (const { source, configurations } of parts.patches)
    for (const frame of configurations) if (frame.header.index <= source.limit) add(frame)
  for (const frame of parts.segments.at(-1)?.header.configurations ?? []) add(frame)
  for (const frame of scan?.configurations ?? []) add(frame)
  const named = scan?.lastRound?.record.configurationIndex ?? 0
  // While a hole hides a configuration entry, round records store only an upper bound of its index. So even if the
  // entry at the stored index is repaired, the configuration may still be in the rest of the hole.
  const isRepaired = isPatched(parts.patches, named, named)
  const mayHideOne = (): boolean => named > parts.base.index && (!known.has(named) || (isRepaired && named > commit))
  const { first, last } = scan?.newest?.unread ?? { first: 0, last: 0 }
  const namedSegment = mayHideOne() ? segmentOf(parts.segments, named) : undefined
  const suspects = parts.segments.filter(
    segment => segment === namedSegment || (segment.header.base.index < last && first <= segment.limit),
  )
  for (const segment of suspects)
    for (const frame of await scanForConfigurations(context, parts, segment, scan)) add(frame)
  const configurations = [...known.values()].sort((a, b) => a.header.index - b.header.index)
  const inForce = configurations.findLastIndex(frame => frame.header.index <= commit)
  const newestInForce = configurations[inForce]?.header.index ?? parts.base.index
  const holes = holesOf(parts)
  const wasInHole = isRepaired || named === last
  if (mayHideOne() && judgeUnreadConfiguration({ named, wasInHole, newestInForce, holes }) === 'refuse')
    throw damaged(parts.segments.at(-1)!.path, `the configuration at ${named} that its last round names is missing`)
  const suspected = Math.max(scan?.unreadConfiguration ?? 0, last, mayHideOne() ? named : 0)
  const unread = lastUnreadable(holes, newestInForce, suspected)
  return { configurations: inForce > 0 ? configurations.slice(inForce) : configurations, unread }
}

/** Scans a segment for configuration frames, unless it was already fully scanned. Records missing entries as gaps. */
async function scanForConfigurations(
  { disk }: StoreContext,
  parts: LogParts,
  segment: Segment,
  newest: ScannedSegment | null,
): Promise<readonly Frame[]> {
  const next = parts.segments[parts.segments.indexOf(segment) + 1]
  if (segment.header.length === 0 || (next === undefined && newest?.isWhole === true)) return []
  const sealedBy = next?.header.base ?? parts.durable
  const scan = await scanWhole(disk, segment, { size: segment.end, limit: sealedBy.index, sealedBy })
  assertOneHistory(segment, scan, sealedBy)
  segment.gaps = scan.gaps
  return scan.configurations.filter(
    ({ header }) => header.kind === FrameKind.configuration && header.index <= sealedBy.index,
  )
}
