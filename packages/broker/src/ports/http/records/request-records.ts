/**
 * Converts the body of a POST to records: one record, or one per line. Pure.
 *
 *     application/json                  one record, checked to be JSON
 *     application/x-ndjson, jsonl       one record per line, each checked to be JSON; blank lines are skipped
 *     text/plain                        one record per line
 *     everything else                   one record, the bytes as they are
 *
 * Text is stored as UTF-8: the first three are converted from the encoding of their byte-order mark or `charset`.
 */
import { isUtf8 } from 'node:buffer'
import { LIMITS, MillraceError, type RecordInput } from '@millrace/record'
import { findBodyFault } from '../../../base/slicing/json-fault.ts'
import type { Steps } from '../../../base/slicing/run-sliced.ts'
import { JsonSplitter } from '../../../base/text/json-splitter.ts'
import { parseJson } from '../../../base/text/json-text.ts'
import { LineSplitter, type Splitter } from '../../../base/text/line-splitter.ts'
import { TextError } from '../../../base/text/text-error.ts'
import { encodingNamed, toUtf8 } from '../../../base/text/utf8-input.ts'

export interface RequestRecords {
  readonly records: readonly RecordInput[]
  /**
   * Whether the append's response is a list. Depends only on the request's content type, not on its number of lines.
   */
  readonly many: boolean
}

const LINE_TYPES: ReadonlySet<string> = new Set([
  'application/x-ndjson',
  'application/ndjson',
  'application/jsonl',
  'text/plain',
])

const LF = 0x0a
const CR = 0x0d
/** Bytes of a request body that are split into lines between two yields. */
const PIECE_BYTES = 8_192

/** The splitter needs no size limit: record sizes are checked when the batch is encoded. */
const WHOLE_BODY = { recordBytesMax: Number.POSITIVE_INFINITY }

/** @throws MillraceError INVALID_ARGUMENT naming the line that is not JSON, or the likely encoding of the text */
export function* requestRecords(
  contentType: string | undefined,
  body: Uint8Array,
  key: Uint8Array | null,
  createTime: number,
): Steps<RequestRecords> {
  const type = mediaType(contentType)
  const record = (value: Uint8Array, stored: string): RecordInput => ({ key, value, contentType: stored, createTime })
  switch (type) {
    case 'application/json':
      return { records: [record(yield* jsonBody(body, contentType), 'application/json')], many: false }
    case 'application/x-ndjson':
    case 'application/ndjson':
    case 'application/jsonl': {
      const records = (yield* jsonRecords(body, contentType)).map(value => record(value, 'application/json'))
      return { records: atLeastOne(records, type), many: true }
    }
    case 'text/plain': {
      const lines = yield* split(withLf(utf8Text(body, contentType)), new LineSplitter(WHOLE_BODY))
      const records = lines.map(line => record(line, 'text/plain'))
      return { records: atLeastOne(records, type), many: true }
    }
    case 'multipart/form-data':
      throw new MillraceError('INVALID_ARGUMENT', 'content-type multipart/form-data: send the bytes themselves')
    // The content types that curl and browsers send by default, treated as untyped bytes.
    case '':
    case 'application/octet-stream':
    case 'application/x-www-form-urlencoded':
      return { records: [record(body, '')], many: false }
    default:
      return { records: [record(body, type)], many: false }
  }
}

/** Upper bound on the number of records in a body, known before it is split. */
export function recordsAtMost(contentType: string | undefined, body: Uint8Array): number {
  return LINE_TYPES.has(mediaType(contentType)) ? Math.min(body.length, LIMITS.recordsPerSetMax) : 1
}

function mediaType(contentType: string | undefined): string {
  return (contentType ?? '').split(';', 1)[0]!.trim().toLowerCase()
}

function* jsonBody(body: Uint8Array, contentType: string | undefined): Steps<Uint8Array> {
  const text = utf8Text(body, contentType)
  try {
    checkJson('body', text)
  } catch (cause) {
    const fault = isUtf8(text) ? yield* findBodyFault(text, 'send it as application/x-ndjson') : undefined
    throw fault === undefined ? cause : new MillraceError('INVALID_ARGUMENT', `body: is not JSON: ${fault}`, { cause })
  }
  return text
}

function* jsonRecords(body: Uint8Array, contentType: string | undefined): Steps<readonly Uint8Array[]> {
  const splitter = new JsonSplitter(WHOLE_BODY)
  const text = withLf(utf8Text(body, contentType))
  const blank = leadingBlankLines(text)
  let number = 0
  return yield* split(text.subarray(blank.bytes), splitter, value => {
    number++
    if (isBlank(value)) return false
    checkJson(`${splitter.unit} ${splitter.unit === 'line' ? blank.lines + number : number}`, value)
    return true
  })
}

/**
 * Measures leading blank lines so that they can be skipped. The JSON splitter would buffer them and then process them
 * all without yielding to the event loop.
 */
function leadingBlankLines(text: Uint8Array): { readonly lines: number; readonly bytes: number } {
  const blank = { lines: 0, bytes: 0 }
  for (let at = 0; text[at] === LF || isBlankByte(text[at]); at++) {
    if (text[at] !== LF) continue
    blank.lines++
    blank.bytes = at + 1
  }
  return blank
}

/**
 * Converts CR line endings to LF. The line splitter would buffer a text without LF and then process it without yielding
 * to the event loop.
 */
function withLf(text: Uint8Array): Uint8Array {
  if (text.includes(LF) || !text.includes(CR)) return text
  const copy = new Uint8Array(text)
  for (let at = 0; at < copy.length; at++) if (copy[at] === CR) copy[at] = LF
  return copy
}

function checkJson(what: string, value: Uint8Array): void {
  // Skip parsing an oversized record, which is rejected for its size later.
  if (value.length <= LIMITS.recordBytesMax) checked(what, () => parseJson(value))
}

/** @throws MillraceError RECORD_TOO_LARGE as soon as there are more records than a batch may have */
function* split(
  text: Uint8Array,
  splitter: Splitter,
  isRecord: (line: Uint8Array) => boolean = () => true,
): Steps<readonly Uint8Array[]> {
  const records: Uint8Array[] = []
  const take = (cut: (lines: Buffer[]) => void): void => {
    const lines: Buffer[] = []
    checked('item', () => cut(lines))
    for (const line of lines) if (isRecord(line)) records.push(line)
    if (records.length <= LIMITS.recordsPerSetMax) return
    const details = { limit: 'recordsPerSetMax', max: LIMITS.recordsPerSetMax }
    const message = `records: the body has more than the limit of ${details.max} (${details.limit})`
    throw new MillraceError('RECORD_TOO_LARGE', message, { details })
  }
  for (let at = 0; at < text.length; at += PIECE_BYTES) {
    if (at > 0) yield
    take(cut => splitter.push(text.subarray(at, at + PIECE_BYTES), cut))
  }
  take(cut => splitter.end(cut))
  return records
}

/** Converts the body to UTF-8. Without a declared encoding or byte-order mark, the bytes are unchanged. */
function utf8Text(body: Uint8Array, contentType: string | undefined): Uint8Array {
  return checked('body', () => toUtf8(body, { encoding: declaredEncoding(body, contentType) }))
}

/** Encoding of the parameter `charset`. Undefined for UTF-8, and if a byte-order mark may decide. */
function declaredEncoding(body: Uint8Array, contentType: string | undefined): string | undefined {
  const charset = /;\s*charset\s*=\s*"?([^\s";]+)/i.exec(contentType ?? '')?.[1]
  if (charset === undefined) return undefined
  const encoding = encodingNamed(charset)
  if (encoding === 'utf-8') return undefined
  // Ignore the declared charset if the body is valid UTF-8: some clients declare ISO-8859-1 or US-ASCII for everything.
  if ((encoding === undefined || encoding === 'windows-1252') && isUtf8(body)) return undefined
  if (encoding !== undefined) return encoding
  throw new MillraceError('INVALID_ARGUMENT', `body: charset ${charset} is not known here: send it as UTF-8`)
}

/** Runs `parse`, and converts a TextError into an error that tells the client what to do. */
function checked<T>(what: string, parse: () => T): T {
  try {
    return parse()
  } catch (error) {
    if (!(error instanceof TextError)) throw error
    const place = error.record === undefined ? what : `${what} ${error.record}`
    const advice =
      error.encoding === undefined ? '' : `; send UTF-8, or add charset=${error.encoding} to the content-type`
    throw new MillraceError('INVALID_ARGUMENT', `${place}: ${error.message}${advice}`, { cause: error })
  }
}

function atLeastOne(records: readonly RecordInput[], type: string): readonly RecordInput[] {
  if (records.length > 0) return records
  throw new MillraceError('INVALID_ARGUMENT', `the ${type} body has no line`)
}

function isBlank(line: Uint8Array): boolean {
  return line.every(isBlankByte)
}

function isBlankByte(byte: number | undefined): boolean {
  return byte === 0x20 || byte === 0x09 || byte === CR
}
