/**
 * Finds the topics of a backup with streams whose lifetime may have ended since. The result is only reported, so the
 * local clock has no effect on what a node restores.
 */
import { createReadStream } from 'node:fs'
import { join } from 'node:path'
import { type Frame, FrameKind } from '@millrace/record'
import { type CatalogueContents, controlRecordsIn, scanArchive } from '@millrace/topics/offline'
import { FrameScanner } from './frame-scanner.ts'
import { type BackupGroup, type BackupManifest, baseOf, groupFiles } from './manifest.ts'

export interface Expiry {
  /** Topics with streams whose `ttlMs` or `expireTime` may have passed since the backup. */
  readonly topicsWithExpiredStreams: readonly string[]
}

/** @param dir a backup that has been verified */
export async function expiryOf(
  dir: string,
  manifest: BackupManifest,
  catalogue: CatalogueContents,
  nowMs: number,
): Promise<Expiry> {
  const topicsWithExpiredStreams: string[] = []
  const groupsByTopic = Map.groupBy(manifest.groups, ({ topic }) => topic)
  const period = { fromMs: Date.parse(manifest.startedAt), toMs: nowMs }
  for (const { info } of catalogue.topics) {
    const groups = groupsByTopic.get(info.name) ?? []
    if (info.config.keys === true && (await hasFrame(dir, groups, frame => mayExpireIn(frame, period))))
      topicsWithExpiredStreams.push(info.name)
  }
  return { topicsWithExpiredStreams }
}

/** Whether the frame has a stream whose lifetime may end in the period. Later uses and deletions are not considered. */
function mayExpireIn(frame: Frame, { fromMs, toMs }: { readonly fromMs: number; readonly toMs: number }): boolean {
  if (frame.header.kind !== FrameKind.records) return false
  return controlRecordsIn(frame).some(({ note: { state } }) => {
    if (state === undefined || state.isDeleted) return false
    const { ttlSeconds, expireTimeMs } = state
    if (ttlSeconds !== undefined) return frame.header.timestamp + ttlSeconds * 1_000 <= toMs
    return expireTimeMs !== undefined && expireTimeMs > fromMs && expireTimeMs <= toMs
  })
}

async function hasFrame(
  dir: string,
  groups: readonly BackupGroup[],
  matches: (frame: Frame) => boolean,
): Promise<boolean> {
  for (const group of groups) {
    for await (const frame of framesOf(dir, group)) if (matches(frame)) return true
    if (group.kept === undefined) continue
    let isFound = false
    await scanArchive(createReadStream(join(dir, groupFiles(group.group).kept)), frames => {
      isFound ||= frames.some(matches)
    })
    if (isFound) return true
  }
  return false
}

async function* framesOf(dir: string, group: BackupGroup): AsyncGenerator<Frame> {
  const scanner = new FrameScanner(group.group, baseOf(group))
  const chunks: AsyncIterable<Buffer> = createReadStream(join(dir, groupFiles(group.group).frames))
  for await (const chunk of chunks) yield* scanner.push(chunk)
}
