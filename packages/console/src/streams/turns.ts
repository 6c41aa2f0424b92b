/**
 * Groups a stream's chunks into conversation turns: text deltas are joined, and every other message is its own turn.
 */
import { bytesOf, hexLines, textOf, visible } from '../base/bytes.ts'
import { size } from '../base/quantities.ts'
import type { Answer } from '../base/wire.ts'

export type ViewedChunk = Answer<'ConsoleService', 'viewStream'>['chunks'][number]

export interface Turn {
  /** Offset of the first chunk in this conversation turn. */
  readonly offset: string
  /** Append times of the first and last chunk in this conversation turn. */
  readonly firstMs: number
  readonly lastMs: number
  readonly chunks: number
  /** How stream content is displayed: `text` and `reasoning` as prose, `code` as the raw message or bytes. */
  readonly kind: 'text' | 'reasoning' | 'code'
  readonly text: string
  readonly isInherited: boolean
}

/** The decoded content of one stream chunk. Adjacent chunks with the same `part` id are displayed as one text. */
interface Piece extends Pick<Turn, 'kind' | 'text'> {
  readonly part?: string
}

/** After a gap this long, text starts a new conversation turn with its own timestamp. */
const PAUSE_MS = 2_000
const HEX_BYTES_MAX = 64

/** @param isJoined whether to join text deltas; if false, each chunk is shown as it was sent */
export function turnsOf(chunks: readonly ViewedChunk[], contentType: string, isJoined: boolean): readonly Turn[] {
  const read = pieceReader(contentType, isJoined)
  const turns: Turn[] = []
  let openPart: string | undefined
  for (const viewed of chunks) {
    const { kind, text, part } = read(viewed)
    const { chunk, isInherited } = viewed
    const timeMs = Number(chunk!.timestamp)
    const last = turns.at(-1)
    const continues = part !== undefined && part === openPart
    if (continues && last?.isInherited === isInherited && timeMs - last.lastMs < PAUSE_MS)
      turns[turns.length - 1] = { ...last, lastMs: timeMs, chunks: last.chunks + 1, text: last.text + text }
    else turns.push({ offset: chunk!.offset, firstMs: timeMs, lastMs: timeMs, chunks: 1, kind, text, isInherited })
    openPart = part
  }
  return turns.map(turn => ({ ...turn, text: visible(turn.text) }))
}

function pieceReader(contentType: string, isJoined: boolean): (viewed: ViewedChunk) => Piece {
  // Share one decoder, because a UTF-8 character may span two chunks.
  const decoder = new TextDecoder()
  const isText = /^text\//i.test(contentType)
  const isJson = /^application\/json\s*(;|$)/i.test(contentType)
  return ({ chunk, dataBytes }) => {
    const bytes = bytesOf(chunk!.data)
    const isCut = bytes.length < dataBytes
    const more = isCut ? ` … (${size(dataBytes)} in all)` : ''
    if (isJoined && isText)
      return { kind: 'text', text: decoder.decode(bytes, { stream: !isCut }) + more, part: 'text' }
    const text = textOf(bytes, isCut)
    if (text === undefined)
      return { kind: 'code', text: `Binary, ${size(dataBytes)}\n${hexLines(bytes.subarray(0, HEX_BYTES_MAX))}` }
    return (isJoined && isJson && !isCut ? spoken(JSON.parse(text)) : undefined) ?? { kind: 'code', text: text + more }
  }
}

/** Text delta message types of the AI SDK, and of AG-UI, which TanStack AI sends. */
const DELTAS: ReadonlyMap<unknown, Turn['kind']> = new Map([
  ['text-delta', 'text'],
  ['reasoning-delta', 'reasoning'],
  ['TEXT_MESSAGE_CONTENT', 'text'],
])

/** Extracts the text of a JSON stream message. Undefined if the message is neither a string nor a text delta. */
function spoken(message: unknown): Piece | undefined {
  if (typeof message === 'string') return { kind: 'text', text: message, part: 'text' }
  const { type, id, messageId, delta } = (message ?? {}) as Readonly<Record<string, unknown>>
  const kind = DELTAS.get(type)
  if (kind === undefined || typeof delta !== 'string') return undefined
  return { kind, text: delta, part: JSON.stringify([type, id ?? messageId]) }
}
