/**
 * Codec for AppendEntriesRequest and AppendEntriesResponse.
 *
 * Frames are inserted by reference: only the fields before them are encoded per follower. Decoded frames are views on
 * the message or on small copies of it, so that a frame never retains much more memory than its own size.
 */
import { type Message, NONE } from '@millrace/raft-core'
import { decodeFrameHeader, type Frame, FrameKind, frameBytes } from '@millrace/record'
import { countCopy } from '../../base/payload-copies.ts'
import { entryOfFrame } from '../../group/entry-frame.ts'
import { release } from '../grpc/release.ts'
import type { GroupMessage } from '../transport.ts'
import { addSlice, MessageSlices } from './message-slices.ts'
import { uintsLength, varintLength, WireError, WireReader, WireWriter } from './wire.ts'

type AppendMessage = Extract<Message<Frame>, { type: 'append' }>

/** Field numbers of AppendEntriesRequest, GroupAppend, AppendEntriesResponse and GroupAppendResponse. */
const APPENDS = 2
const RESPONSES = 2
const FRAMES = 15
/** Bytes allowed for an append's fields other than its frames. */
const OVERHEAD_BYTES = 96

/** An append's approximate wire size, as counted in send queues. */
export function appendBytes(message: AppendMessage): number {
  let bytes = OVERHEAD_BYTES
  for (const entry of message.entries) bytes += entry.size
  return bytes
}

/** Encodes the `appends` fields of a request. Frames are referenced, not copied. */
export function encodeAppends(messages: readonly GroupMessage[]): MessageSlices {
  const slices: Uint8Array[] = []
  for (const { group, message } of messages) if (message.type === 'append') encodeAppend(group, message, slices)
  return new MessageSlices(slices)
}

function encodeAppend(group: number, message: AppendMessage, slices: Uint8Array[]): void {
  let frames = 0
  for (const entry of message.entries) frames += entry.payload!.bytes.length
  const { from, term, prevIndex, prevTerm, commit } = message
  const fields = [group, from, term, prevIndex, prevTerm, commit]
  const length = uintsLength(fields) + (frames > 0 ? 1 + varintLength(frames) + frames : 0)
  const writer = new WireWriter(OVERHEAD_BYTES)
  writer.header(APPENDS, length)
  writer.uintFields(fields)
  if (frames > 0) writer.header(FRAMES, frames)
  slices.push(writer.finish())
  for (const entry of message.entries) addSlice(slices, entry.payload!.bytes)
}

/**
 * Decodes a request's appends. A malformed append is skipped and reported to `refuse`, without affecting the others.
 *
 * @param bytes ownership passes to this function, which frees the buffer unless a frame references it
 * @throws WireError if the request as a whole is malformed
 */
export function decodeAppends(bytes: Uint8Array, refuse: (group: number, reason: string) => void): GroupMessage[] {
  const out: GroupMessage[] = []
  const reader = new WireReader(bytes)
  while (reader.next()) {
    if (reader.field !== APPENDS) continue
    const append = decodeAppend(reader.message(), refuse)
    if (append !== undefined) out.push(append)
  }
  if (!out.some(({ message }) => staysIn(bytes.buffer, message))) release(bytes)
  return out
}

/** Whether an append references `buffer`. Checking its first frame suffices, because all or none are copied. */
function staysIn(buffer: ArrayBufferLike, message: GroupMessage['message']): boolean {
  return message.type === 'append' && message.entries[0]?.payload?.bytes.buffer === buffer
}

function decodeAppend(reader: WireReader, refuse: (group: number, reason: string) => void): GroupMessage | undefined {
  let group = 0
  let from = 0
  let term = 0
  let prevIndex = 0
  let prevTerm = 0
  let commit = 0
  let frames: Uint8Array | undefined
  while (reader.next()) {
    if (reader.field === 1) group = reader.uint()
    else if (reader.field === 2) from = reader.uint()
    else if (reader.field === 3) term = reader.uint()
    else if (reader.field === 4) prevIndex = reader.uint()
    else if (reader.field === 5) prevTerm = reader.uint()
    else if (reader.field === 6) commit = reader.uint()
    else if (reader.field === FRAMES) frames = reader.bytes()
  }
  countCopy('received', frames?.length ?? 0)
  try {
    const entries = frames === undefined ? [] : ownFrames(readFrames(frames)).map(entryOfFrame)
    // Appends carry no target replica id; the receiving node fills in its own.
    return { group, message: { type: 'append', from, to: NONE, term, prevIndex, prevTerm, commit, entries } }
  } catch (error) {
    refuse(group, error instanceof Error ? error.message : String(error))
    return undefined
  }
}

/** Caches count only the bytes of frames, so a frame may keep at most this much other memory alive. */
const CARRIER_BYTES_MAX = 64 * 1024

/**
 * Copies frames into their own buffers, each holding at most {@link CARRIER_BYTES_MAX} or one frame. A view would keep
 * the whole message alive, including other Raft groups' frames, and a small message is itself a view on a socket chunk
 * or Node's buffer pool. Frames that fill most of their buffer are not copied, because caches evict them consecutively.
 */
function ownFrames(frames: readonly Frame[]): readonly Frame[] {
  const carrierBytes = frames[0]!.bytes.buffer.byteLength
  if (areMostOf(frames, carrierBytes)) return frames
  const own: Frame[] = []
  for (let first = 0; first < frames.length; ) {
    let bytes = frames[first]!.bytes.length
    let end = first + 1
    while (end < frames.length && bytes + frames[end]!.bytes.length <= CARRIER_BYTES_MAX) {
      bytes += frames[end++]!.bytes.length
    }
    copyTogether(frames.slice(first, end), bytes, own)
    first = end
  }
  return own
}

/**
 * Whether the frames fill enough of their buffer to stay in it. Never true with a configuration frame, which outlives
 * its neighbours.
 */
function areMostOf(frames: readonly Frame[], carrierBytes: number): boolean {
  let bytes = 0
  for (const frame of frames) {
    if (frame.header.kind === FrameKind.configuration) return false
    bytes += frame.bytes.length
  }
  return carrierBytes - bytes <= Math.min(bytes, CARRIER_BYTES_MAX)
}

/**
 * Copies frames into one new buffer.
 * @param bytes their total size
 */
function copyTogether(frames: readonly Frame[], bytes: number, into: Frame[]): void {
  const buffer = Buffer.from(new ArrayBuffer(bytes))
  countCopy('owned', bytes)
  let at = 0
  for (const frame of frames) {
    buffer.set(frame.bytes, at)
    const header = decodeFrameHeader(buffer, at)
    if (typeof header === 'string') throw new WireError(`the copy of a valid frame is invalid: ${header}`)
    into.push({ header, bytes: buffer.subarray(at, at + frame.bytes.length) })
    at += frame.bytes.length
  }
}

/**
 * Splits a buffer into frames and verifies their header checksums. Payloads are verified before they are stored.
 * @throws WireError
 */
export function readFrames(bytes: Uint8Array): Frame[] {
  const frames: Frame[] = []
  for (let at = 0; at < bytes.length; ) {
    const header = decodeFrameHeader(bytes, at)
    if (typeof header === 'string') throw new WireError(`frame at byte ${at} of ${bytes.length}: ${header}`)
    const length = frameBytes(header.payloadLength)
    if (length > bytes.length - at) throw new WireError(`frame at byte ${at} of ${bytes.length}: short`)
    frames.push({ header, bytes: bytes.subarray(at, at + length) })
    at += length
  }
  return frames
}

export function encodeAppendResponses(messages: readonly GroupMessage[]): Buffer {
  const writer = new WireWriter(messages.length * 48)
  for (const { group, message, busy, chain = 0, fork } of messages) {
    if (message.type !== 'appendResponse') continue
    const { from, to, term, rejected, index, hintIndex, hintTerm, lostTail } = message
    const lost = lostTail === true ? 1 : 0
    const over = busy === true ? 1 : 0
    const forked = fork === undefined ? 0 : 1
    writer.uints(RESPONSES, [
      group,
      from,
      to,
      term,
      rejected ? 1 : 0,
      index,
      hintIndex,
      hintTerm,
      over,
      lost,
      chain,
      forked,
    ])
  }
  return writer.finish()
}

export function decodeAppendResponses(bytes: Uint8Array): GroupMessage[] {
  const out: GroupMessage[] = []
  const reader = new WireReader(bytes)
  while (reader.next()) {
    if (reader.field !== RESPONSES) continue
    const [group, from, to, term, rejected, index, hintIndex, hintTerm, busy, lostTail, chain, fork] = reader.uints(12)
    const plain = {
      type: 'appendResponse',
      from,
      to,
      term,
      rejected: rejected !== 0,
      index,
      hintIndex,
      hintTerm,
    } as const
    const message = lostTail === 0 ? plain : ({ ...plain, lostTail: true } as const)
    if (busy !== 0) out.push({ group, message, busy: true })
    else if (fork !== 0) out.push({ group, message, fork: 'found' })
    else out.push(chain === 0 ? { group, message } : { group, message, chain })
  }
  return out
}
