/** The chunks of a stream as a conversation: pieces of one text are joined, and every other message stands alone. Pure. */
import { bytesOf, hexLines, textOf, visible } from '../base/bytes.ts'
import { size } from '../base/quantities.ts'
import type { Answer } from '../base/wire.ts'

export type ViewedChunk = Answer<'ConsoleService', 'viewStream'>['chunks'][number]

export interface Turn {
  /** Offset of its first chunk. */
  readonly offset: string
  /** When its first and its last chunk were appended. */
  readonly firstMs: number
  readonly lastMs: number
  readonly chunks: number
  /** `text` and `reasoning` are running text; `code` is a message as it was sent, or bytes. */
  readonly kind: 'text' | 'reasoning' | 'code'
  readonly text: string
  readonly isInherited: boolean
}

/** What a chunk adds. Neighbours with the same `part` belong together. */
interface Piece extends Pick<Turn, 'kind' | 'text'> {
  readonly part?: string
}

/** After such a silence, text begins a new turn, so that its time is shown. */
const PAUSE_MS = 2_000
const HEX_BYTES_MAX = 64

/** @param isJoined false: one turn for each chunk, as it was sent */
export function turnsOf(chunks: readonly ViewedChunk[], contentType: string, isJoined: boolean): readonly Turn[] {
  const read = pieceReader(contentType, isJoined)
  const turns: Turn[] = []
  let openPart: string | undefined
  for (const viewed of chunks) {
    const { kind, text, part } = read(viewed)
    const { chunk, isInherited } = viewed
    const timeMs = Number(chunk!.timestamp)
    const last = turns.at(-1)
    const goesOn = part !== undefined && part === openPart
    if (goesOn && last?.isInherited === isInherited && timeMs - last.lastMs < PAUSE_MS)
      turns[turns.length - 1] = { ...last, lastMs: timeMs, chunks: last.chunks + 1, text: last.text + text }
    else turns.push({ offset: chunk!.offset, firstMs: timeMs, lastMs: timeMs, chunks: 1, kind, text, isInherited })
    openPart = part
  }
  return turns.map(turn => ({ ...turn, text: visible(turn.text) }))
}

function pieceReader(contentType: string, isJoined: boolean): (viewed: ViewedChunk) => Piece {
  // A character may lie in two chunks.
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

/** Types of the AI SDK's chunks, and of those of AG-UI, which TanStack AI sends. */
const DELTAS: ReadonlyMap<unknown, Turn['kind']> = new Map([
  ['text-delta', 'text'],
  ['reasoning-delta', 'reasoning'],
  ['TEXT_MESSAGE_CONTENT', 'text'],
])

/** The text in a message of a JSON stream; undefined: it is something else. */
function spoken(message: unknown): Piece | undefined {
  if (typeof message === 'string') return { kind: 'text', text: message, part: 'text' }
  const { type, id, messageId, delta } = (message ?? {}) as Readonly<Record<string, unknown>>
  const kind = DELTAS.get(type)
  if (kind === undefined || typeof delta !== 'string') return undefined
  return { kind, text: delta, part: JSON.stringify([type, id ?? messageId]) }
}
