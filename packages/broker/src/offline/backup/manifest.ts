/**
 * A backup's `manifest.json`, which records the last log position (point) of every Raft group, and its `SHA256SUMS`,
 * which `sha256sum -c` can check.
 *
 * Layout of a backup:
 *
 *     manifest.json  SHA256SUMS  groups/<group>.state  groups/<group>.frames  groups/<group>.kept
 */
import { createHash } from 'node:crypto'
import type { BaseRecord, LogPosition } from '@millrace/log-store'
import * as v from 'valibot'
import { BackupError } from './backup-error.ts'

export const MANIFEST_FILE = 'manifest.json'
export const SUMS_FILE = 'SHA256SUMS'
export const GROUPS_FOLDER = 'groups'
const FORMAT = 1

/** The copy of one Raft group in a backup: a partition, or the catalogue. */
export interface BackupGroup {
  /** The Raft group's id, which names its files; 0 for the catalogue. */
  readonly group: number
  /** Topic name; empty for the catalogue. */
  readonly topic: string
  /** The partition's number in its topic; 0 for the catalogue. */
  readonly partition: number
  /** Base of the backed-up log; the frames begin after it. The Raft configuration is in base64. */
  readonly base: LogPosition & { readonly configuration: string; readonly configurationIndex: number }
  /** Position of the last frame in the backup. */
  readonly point: LogPosition
  /** The Raft configuration as of the last frame, in base64. */
  readonly configuration: {
    /** Log index at which the configuration took effect. */
    readonly index: number
    /** The encoded configuration, in base64. */
    readonly bytes: string
  }
  /** The file `groups/<group>.frames`, with the log after `base`. */
  readonly frames: {
    /** The file's size in bytes. */
    readonly bytes: number
    /** The file's SHA-256, in hexadecimal. */
    readonly sha256: string
    /** Number of frames, one for each log entry. */
    readonly count: number
    /** Number of records in the frames. */
    readonly records: number
  }
  /** The file `groups/<group>.state`, with the state at `point`. */
  readonly state: {
    /** The file's size in bytes. */
    readonly bytes: number
    /** The file's SHA-256, in hexadecimal. */
    readonly sha256: string
    /** Number of the state's key-value entries. */
    readonly entries: number
    /** A checksum of the state, which is equal on all replicas at `point`. */
    readonly hash: number
  }
  /** The kept files of a compacted partition, which cover the offsets [start, end). */
  readonly kept?: Readonly<Record<'bytes' | 'records' | 'start' | 'end', number>> & { readonly sha256: string }
}

/** A backup's table of contents, with the sizes and checksums of its files. */
export interface BackupManifest {
  /** The version of the backup's format. */
  readonly format: typeof FORMAT
  /** The version of Millrace on the node that answered last. */
  readonly version: string
  /** Id of the cluster that was backed up. */
  readonly clusterId: string
  /** Start time in ISO 8601. The backup contains everything acknowledged before it. */
  readonly startedAt: string
  /** End time in ISO 8601. */
  readonly finishedAt: string
  /**
   * The moment that the backup shows, in ISO 8601: it contains everything acknowledged before. Absent below feature level
   * 21, where partitions are copied at different moments.
   */
  readonly cutAt?: string
  /** Topics that were not requested, or were created during a backup without a cut. */
  readonly leftOut: readonly string[]
  /** The copied Raft groups, starting with the catalogue. */
  readonly groups: readonly BackupGroup[]
}

export const count: v.GenericSchema<number> = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
const sha256: v.GenericSchema<string> = v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/))
const base64: v.GenericSchema<string> = v.pipe(v.string(), v.base64())
const position = { index: count, term: count, chain: count, timestamp: count, nextOffset: count }

export const PositionSchema: v.GenericSchema<LogPosition> = v.strictObject(position)
export const BaseSchema: v.GenericSchema<BackupGroup['base']> = v.strictObject({
  ...position,
  configuration: base64,
  configurationIndex: count,
})

const GroupSchema: v.GenericSchema<BackupGroup> = v.strictObject({
  group: count,
  topic: v.string(),
  partition: count,
  base: BaseSchema,
  point: PositionSchema,
  configuration: v.strictObject({ index: count, bytes: base64 }),
  frames: v.strictObject({ bytes: count, sha256, count, records: count }),
  state: v.strictObject({ bytes: count, sha256, entries: count, hash: count }),
  kept: v.exactOptional(v.strictObject({ bytes: count, sha256, records: count, start: count, end: count })),
})

const ManifestSchema: v.GenericSchema<BackupManifest> = v.strictObject({
  format: v.literal(FORMAT),
  version: v.string(),
  clusterId: v.string(),
  startedAt: v.string(),
  finishedAt: v.string(),
  cutAt: v.exactOptional(v.string()),
  leftOut: v.array(v.string()),
  groups: v.pipe(v.array(GroupSchema), v.minLength(1)),
})

/** Paths of a Raft group's files relative to the backup, with `/` as separator. */
export function groupFiles(group: number): Readonly<Record<GroupPart, string>> {
  const path = `${GROUPS_FOLDER}/${group}`
  return { state: `${path}.state`, frames: `${path}.frames`, kept: `${path}.kept` }
}

type GroupPart = 'state' | 'frames' | 'kept'

/** The kinds of file that a Raft group has in the backup. */
export function partsOf({ kept }: Pick<BackupGroup, 'kept'>): readonly GroupPart[] {
  return kept === undefined ? ['state', 'frames'] : ['state', 'frames', 'kept']
}

export function bytesOf(groups: readonly BackupGroup[]): number {
  return groups.reduce((sum, { state, frames, kept }) => sum + state.bytes + frames.bytes + (kept?.bytes ?? 0), 0)
}

export function manifestBytes(manifest: Omit<BackupManifest, 'format'>): Buffer {
  return Buffer.from(`${JSON.stringify({ format: FORMAT, ...manifest }, null, 1)}\n`)
}

/** @throws BackupError DAMAGED if the file is not a manifest, or has another format */
export function readManifest(bytes: Uint8Array): BackupManifest {
  let value: unknown
  try {
    value = JSON.parse(Buffer.from(bytes).toString('utf8'))
  } catch (error) {
    throw new BackupError('DAMAGED', `${MANIFEST_FILE} is not JSON`, error)
  }
  const parsed = v.safeParse(ManifestSchema, value)
  if (parsed.success) return parsed.output
  const [issue] = parsed.issues
  const where = (issue && v.getDotPath(issue)) ?? 'as a whole'
  throw new BackupError('DAMAGED', `${MANIFEST_FILE}, ${where}: ${issue?.message ?? 'wrong'}`)
}

/** The text of `SHA256SUMS` for a manifest with these bytes. */
export function sumsText(manifest: Pick<BackupManifest, 'groups'>, bytes: Uint8Array): string {
  const lines = [`${sha256Of(bytes)}  ${MANIFEST_FILE}`]
  for (const group of manifest.groups)
    for (const part of partsOf(group)) lines.push(`${group[part]!.sha256}  ${groupFiles(group.group)[part]}`)
  return `${lines.join('\n')}\n`
}

export function sha256Of(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex')
}

export function baseText(base: BaseRecord): BackupGroup['base'] {
  const configuration = Buffer.from(base.configuration).toString('base64')
  return { ...positionOf(base), configuration, configurationIndex: base.configurationIndex }
}

export function baseOf({ base }: Pick<BackupGroup, 'base'>): BaseRecord {
  return { ...base, configuration: Buffer.from(base.configuration, 'base64'), voidBelow: 0 }
}

export function positionOf({ index, term, chain, timestamp, nextOffset }: LogPosition): LogPosition {
  return { index, term, chain, timestamp, nextOffset }
}
