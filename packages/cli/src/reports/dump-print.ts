/** The output of `millrace log dump`: one line per entry, as text or JSON. Respects backpressure from stdout. */

import { escapeLineSeparators } from '@millrace/broker/text'
import type { DumpedFrame, DumpItem, DumpOptions } from '@millrace/log-store/offline'
import type { KeptItem } from '@millrace/topics/offline'
import type { Terminal } from '../terminal/terminal.ts'

const CHUNK_CHARACTERS = 65_536
/** The largest timestamp that a Date can represent. */
const DATE_MS_MAX = 8.64e15

export interface DumpForm {
  /** Whether to print segment and round headers too. */
  readonly rounds: boolean
  readonly json: boolean
}

/** @returns true if no damage was found */
export async function printDump(
  terminal: Terminal,
  dir: string,
  options: DumpOptions,
  { rounds, json }: DumpForm,
): Promise<boolean> {
  // Imported lazily, so that other commands start faster.
  const { markText } = await import('@millrace/topics/offline')
  let isWhole = true
  let chunk = json ? '' : `${TITLES}\n`
  for await (const item of itemsOf(dir, options)) {
    if (item.type === 'damage') isWhole = false
    if ((item.type === 'segment' || item.type === 'round') && !rounds) continue
    const mark = item.type === 'frame' ? markText(item.header) : undefined
    const line = json ? escapeLineSeparators(JSON.stringify({ ...itemJson(item), mark })) : itemLine(item, mark)
    if (!json && (item.type === 'damage' || item.type === 'repaired' || item.type === 'incomplete')) terminal.note(line)
    else chunk += `${line}\n`
    if (chunk.length < CHUNK_CHARACTERS) continue
    await terminal.write(chunk)
    chunk = ''
  }
  await terminal.write(chunk)
  return isWhole
}

async function* itemsOf(dir: string, options: DumpOptions): AsyncGenerator<DumpItem | KeptItem> {
  const { dumpLog } = await import('@millrace/log-store/offline')
  const { dumpKept } = await import('@millrace/topics/offline')
  yield* dumpLog(dir, options)
  // Kept files have no entry indexes, so --from excludes them.
  if (options.from === undefined) yield* dumpKept(dir, options.group)
}

/** @param mark identifies the outbox transfer that wrote a frame of results; shown in the producer column */
type Cell = (frame: DumpedFrame, mark: string | undefined) => string

const COLUMNS: readonly (readonly [title: string, width: number, cell: Cell])[] = [
  ['group', 6, ({ header }) => String(header.group)],
  ['index', 10, ({ header }) => String(header.index)],
  ['term', 5, ({ header }) => String(header.term)],
  ['offsets', 17, offsets],
  ['kind', -13, ({ kind }) => kind],
  ['time', -24, ({ header }) => time(header.timestamp)],
  ['payload', 8, ({ header }) => String(header.payloadLength)],
  ['crc', -8, ({ header }) => hex(header.payloadCrc)],
  ['chain', -8, ({ header }) => hex(header.chain)],
  ['position', 10, ({ position }) => String(position)],
  ['producer', -8, (frame, mark) => mark ?? producer(frame)],
]

const TITLES = COLUMNS.map(([title, width]) => pad(title.toUpperCase(), width)).join(' ')

function itemLine(item: DumpItem | KeptItem, mark: string | undefined): string {
  switch (item.type) {
    case 'frame':
      return COLUMNS.map(([, width, cell]) => pad(cell(item, mark), width))
        .join(' ')
        .trimEnd()
    case 'segment': {
      const { base, generation, length } = item.header
      const limit = Number.isFinite(item.limit) ? `, up to entry ${item.limit}` : ''
      return `# segment ${item.file}: after entry ${base.index} (term ${base.term}), generation ${generation}${limit}; header of ${length} bytes`
    }
    case 'round': {
      const { number, position, framesLength, frameCount, term, vote, commit } = item.record
      return `# round ${number} at byte ${position}: ${frameCount} entries, ${framesLength} bytes; term ${term}, vote ${vote}, commit ${commit}`
    }
    case 'kept':
      return `# ${item.file}: offsets ${item.first}-${item.end - 1}, ${item.records} records, ${item.bytes} bytes`
    case 'damage':
      return `damaged: ${item.file}, byte ${item.position}: ${item.what}`
    case 'repaired':
      return `damaged, repaired by a patch: ${item.file}, byte ${item.position}: ${item.what}`
    case 'incomplete':
      return `incomplete last round: ${item.file}, byte ${item.position}: ${item.what}`
  }
}

function itemJson(item: DumpItem | KeptItem): object {
  switch (item.type) {
    case 'frame': {
      const { type, file, position, bytes, kind, header } = item
      const { headerCrc, chain, payloadCrc, producerId, kind: _, ...rest } = header
      const crcs = { payloadCrc: hex(payloadCrc), chain: hex(chain), headerCrc: hex(headerCrc) }
      return { type, kind, ...rest, producerId: idText(producerId), ...crcs, file, position, bytes }
    }
    case 'segment': {
      const { type, file, header } = item
      const { salt, base, configurations, ...rest } = header
      // The newest segment of a log has no last index yet, which is printed as null.
      const limit = Number.isFinite(item.limit) ? item.limit : null
      const from = { ...base, chain: hex(base.chain) }
      const indexes = configurations.map(frame => frame.header.index)
      return { type, file, limit, salt: bytesHex(salt), ...rest, base: from, configurations: indexes }
    }
    case 'round': {
      const { type, file, record } = item
      const chains = { chainBefore: hex(record.chainBefore), chainAfter: hex(record.chainAfter) }
      return { type, file, ...record, ...chains, salt: bytesHex(record.salt) }
    }
    case 'kept':
    case 'damage':
    case 'repaired':
    case 'incomplete':
      return item
  }
}

function pad(cell: string, width: number): string {
  return width < 0 ? cell.padEnd(-width) : cell.padStart(width)
}

/** Formats the offset range of a frame's records. */
function offsets({ header }: DumpedFrame): string {
  const { baseOffset, recordCount } = header
  if (recordCount === 0) return '-'
  return recordCount === 1 ? String(baseOffset) : `${baseOffset}-${baseOffset + recordCount - 1}`
}

function producer({ header }: DumpedFrame): string {
  const id = idText(header.producerId)
  return id === null ? '-' : `${id}/${header.producerEpoch}/${header.sequence}`
}

function idText(id: Uint8Array): string | null {
  return id.every(byte => byte === 0) ? null : bytesHex(id)
}

function bytesHex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex')
}

function hex(crc: number): string {
  return crc.toString(16).padStart(8, '0')
}

function time(ms: number): string {
  return ms <= DATE_MS_MAX ? new Date(ms).toISOString() : String(ms)
}
