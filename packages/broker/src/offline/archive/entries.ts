/**
 * The content of an archive's object: entries that record what the nodes have sent, in order. An entry is a kind (1 byte),
 * a Raft group (6 bytes), a length (4 bytes) and that many bytes. Numbers are big-endian; heads and cuts are JSON.
 */
import * as v from 'valibot'
import { BackupError } from '../backup/backup-error.ts'
import type { CopyHead, CopyPart } from '../backup/create/copy.ts'
import { BaseSchema, baseOf, baseText, count, PositionSchema, positionOf } from '../backup/manifest.ts'

/** All that a backup's manifest needs beyond the copies. */
export interface ArchivedCut {
  readonly clusterId: string
  readonly version: string
  readonly timeMs: number
  readonly leftOut: readonly string[]
  /** Each Raft group with its last index, starting with the catalogue. */
  readonly ends: readonly (readonly [group: number, index: number])[]
}

export type Entry =
  /** Begins the copy of a Raft group, in place of an earlier one, which may be incomplete. */
  | { readonly kind: 'head'; readonly head: CopyHead }
  | { readonly kind: CopyPart; readonly group: number; readonly bytes: Uint8Array }
  /** The last entry of an object whose name has a time. */
  | { readonly kind: 'cut'; readonly cut: ArchivedCut }

const KINDS = ['head', 'state', 'kept', 'frames', 'cut'] as const
const GROUP_BYTES = 6
const HEADER_BYTES = 1 + GROUP_BYTES + 4

const HeadSchema = v.object({
  topic: v.string(),
  partition: count,
  base: BaseSchema,
  snapshot: v.optional(v.object({ point: PositionSchema, stateHash: count, hasKept: v.boolean() })),
})

const CutSchema: v.GenericSchema<ArchivedCut> = v.object({
  clusterId: v.string(),
  version: v.string(),
  timeMs: count,
  leftOut: v.array(v.string()),
  ends: v.array(v.tuple([count, count])),
})

export function encodeEntry(entry: Entry): readonly Uint8Array[] {
  const [group, bytes] = contentOf(entry)
  const header = Buffer.alloc(HEADER_BYTES)
  header[0] = KINDS.indexOf(entry.kind)
  header.writeUIntBE(group, 1, GROUP_BYTES)
  header.writeUInt32BE(bytes.length, 1 + GROUP_BYTES)
  return [header, bytes]
}

function contentOf(entry: Entry): readonly [group: number, bytes: Uint8Array] {
  if (entry.kind === 'cut') return [0, Buffer.from(JSON.stringify(entry.cut))]
  if (entry.kind !== 'head') return [entry.group, entry.bytes]
  const { group, topic, partition, base, snapshot } = entry.head
  const head = {
    topic,
    partition,
    base: baseText(base),
    snapshot: snapshot && { ...snapshot, point: positionOf(snapshot.point) },
  }
  return [group, Buffer.from(JSON.stringify(head))]
}

/** The content has passed its checksum. @throws BackupError TOO_OLD, whose message continues a sentence about the object */
export function* decodeEntries(content: Buffer): Generator<Entry> {
  for (let at = 0; at < content.length; ) {
    const kind = KINDS[content[at]!]
    const start = at + HEADER_BYTES
    if (kind === undefined || start > content.length) throw unknownEntry()
    const group = content.readUIntBE(at + 1, GROUP_BYTES)
    at = start + content.readUInt32BE(at + 1 + GROUP_BYTES)
    if (at > content.length) throw unknownEntry()
    const bytes = content.subarray(start, at)
    if (kind === 'cut') yield { kind, cut: parsed(CutSchema, bytes) }
    else if (kind === 'head') yield { kind, head: headOf(group, parsed(HeadSchema, bytes)) }
    else yield { kind, group, bytes }
  }
}

function headOf(group: number, { topic, partition, base, snapshot }: v.InferOutput<typeof HeadSchema>): CopyHead {
  return { group, topic, partition, base: baseOf({ base }), snapshot }
}

function parsed<T>(schema: v.GenericSchema<unknown, T>, bytes: Buffer): T {
  const result = v.safeParse(v.pipe(v.string(), v.parseJson(), schema), bytes.toString())
  if (result.success) return result.output
  throw unknownEntry()
}

function unknownEntry(): BackupError {
  return new BackupError('TOO_OLD', 'has an entry that this version cannot read')
}
