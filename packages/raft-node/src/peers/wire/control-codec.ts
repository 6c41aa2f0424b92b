/**
 * Codec for heartbeats, votes and other control messages: HeartbeatRequest, HeartbeatResponse, RequestVoteRequest and
 * RequestVoteResponse. Each encoder ignores items that do not belong in its message.
 */
import type { GroupMessage, QuietBeat } from '../transport.ts'
import { WireReader, WireWriter } from './wire.ts'

const HEARTBEATS = 2
const TIMEOUTS_NOW = 3
const READ_INDEXES = 4
const HEARTBEAT_RESPONSES = 2
const READ_INDEX_RESPONSES = 3
const QUIET = 5
const QUIET_ANSWER = 4
const LATE_VOTES = 5
const VOTES = 2
/** Wire value for a vote response that omits the optional index and term of the voter's last committed entry. */
const NO_COMMITTED = { index: 0, term: 0 }
/** By their numbers on the wire. */
const FORKS = [undefined, 'found', 'outvoted'] as const
/** Typical size of a control message, for sizing buffers. */
const MESSAGE_BYTES = 32

/** An item on the control stream: a Raft message or a node-level heartbeat. */
export type ControlItem = GroupMessage | QuietBeat

/** The content of one message of the peer stream for heartbeats. */
export interface ControlBatch {
  readonly messages: readonly GroupMessage[]
  readonly beat: QuietBeat | undefined
}

export function encodeHeartbeats(items: readonly ControlItem[]): Buffer {
  const writer = new WireWriter(items.length * MESSAGE_BYTES)
  let beat: QuietBeat | undefined
  for (const item of items) {
    // Only the newest node-level heartbeat in a batch is sent.
    if (!('message' in item)) {
      beat = item
      continue
    }
    const { group, message: m, quiet = 0 } = item
    const fork = FORKS.indexOf(item.fork)
    if (m.type === 'heartbeat')
      writer.uints(HEARTBEATS, [group, m.from, m.to, m.term, m.commit, m.context, quiet, fork])
    else if (m.type === 'timeoutNow') writer.uints(TIMEOUTS_NOW, [group, m.from, m.to, m.term])
    else if (m.type === 'readIndex') writer.uints(READ_INDEXES, [group, m.from, m.to, m.term, m.context])
  }
  if (beat !== undefined) encodeBeat(writer, QUIET, beat)
  return writer.finish()
}

export function decodeHeartbeats(bytes: Uint8Array): ControlBatch {
  const out: GroupMessage[] = []
  let beat: QuietBeat | undefined
  const reader = new WireReader(bytes)
  while (reader.next()) {
    if (reader.field === QUIET) beat = decodeBeat(reader.message(), false)
    else if (reader.field === HEARTBEATS) out.push(decodeHeartbeat(reader))
    else if (reader.field === TIMEOUTS_NOW) out.push(decodeTimeoutNow(reader))
    else if (reader.field === READ_INDEXES) out.push(decodeReadIndex(reader))
  }
  return { messages: out, beat }
}

function decodeHeartbeat(reader: WireReader): GroupMessage {
  const [group, from, to, term, commit, context, quiet, fork] = reader.uints(8)
  const message = { type: 'heartbeat', from, to, term, commit, context } as const
  if (fork !== 0) return { group, message, fork: FORKS[fork] ?? 'found' }
  return quiet === 0 ? { group, message } : { group, message, quiet }
}

function decodeTimeoutNow(reader: WireReader): GroupMessage {
  const [group, from, to, term] = reader.uints(4)
  return { group, message: { type: 'timeoutNow', from, to, term } }
}

function decodeReadIndex(reader: WireReader): GroupMessage {
  const [group, from, to, term, context] = reader.uints(5)
  return { group, message: { type: 'readIndex', from, to, term, context } }
}

export function encodeHeartbeatResponses(items: readonly ControlItem[]): Buffer {
  const writer = new WireWriter(items.length * MESSAGE_BYTES)
  let beat: QuietBeat | undefined
  for (const item of items) {
    if (!('message' in item)) {
      beat = item
      continue
    }
    const { group, message: m, quiet = 0 } = item
    if (m.type === 'heartbeatResponse') {
      const lost = m.lostTail === true ? 1 : 0
      writer.uints(HEARTBEAT_RESPONSES, [group, m.from, m.to, m.term, m.context, lost, quiet])
    } else if (m.type === 'readIndexResponse') {
      writer.uints(READ_INDEX_RESPONSES, [group, m.from, m.to, m.term, m.index, m.context])
    } else encodeVoteResponse(writer, LATE_VOTES, item)
  }
  if (beat !== undefined) encodeBeat(writer, QUIET_ANSWER, beat)
  return writer.finish()
}

export function decodeHeartbeatResponses(bytes: Uint8Array): ControlBatch {
  const out: GroupMessage[] = []
  let beat: QuietBeat | undefined
  const reader = new WireReader(bytes)
  while (reader.next()) {
    if (reader.field === QUIET_ANSWER) beat = decodeBeat(reader.message(), true)
    else if (reader.field === LATE_VOTES) out.push(decodeVoteResponse(reader))
    else if (reader.field === HEARTBEAT_RESPONSES) out.push(decodeHeartbeatResponse(reader))
    else if (reader.field === READ_INDEX_RESPONSES) out.push(decodeReadIndexResponse(reader))
  }
  return { messages: out, beat }
}

function decodeHeartbeatResponse(reader: WireReader): GroupMessage {
  const [group, from, to, term, context, lostTail, quiet] = reader.uints(7)
  const plain = { type: 'heartbeatResponse', from, to, term, context } as const
  const message = lostTail === 0 ? plain : ({ ...plain, lostTail: true } as const)
  return quiet === 0 ? { group, message } : { group, message, quiet }
}

function decodeReadIndexResponse(reader: WireReader): GroupMessage {
  const [group, from, to, term, index, context] = reader.uints(6)
  return { group, message: { type: 'readIndexResponse', from, to, term, index, context } }
}

function encodeBeat(writer: WireWriter, field: number, { session, number, heard, left }: QuietBeat): void {
  const nested = new WireWriter(MESSAGE_BYTES + left.length * 4)
  nested.uintFields([session, number, heard])
  nested.packedUints(4, left)
  writer.message(field, nested)
}

function decodeBeat(reader: WireReader, answer: boolean): QuietBeat {
  const beat = { answer, session: 0, number: 0, heard: 0, left: [] as number[] }
  while (reader.next()) {
    if (reader.field === 1) beat.session = reader.uint()
    else if (reader.field === 2) beat.number = reader.uint()
    else if (reader.field === 3) beat.heard = reader.uint()
    else if (reader.field === 4) beat.left = reader.packedUints()
  }
  return beat
}

export function encodeVotes(messages: readonly GroupMessage[]): Buffer {
  const writer = new WireWriter(messages.length * MESSAGE_BYTES)
  for (const { group, message: m, voters = 0 } of messages) {
    if (m.type !== 'vote' && m.type !== 'preVote') continue
    const preVote = m.type === 'preVote' ? 1 : 0
    const transfer = m.transfer ? 1 : 0
    writer.uints(VOTES, [group, m.from, m.to, m.term, preVote, m.lastIndex, m.lastTerm, transfer, voters])
  }
  return writer.finish()
}

export function decodeVotes(bytes: Uint8Array): GroupMessage[] {
  const out: GroupMessage[] = []
  const reader = new WireReader(bytes)
  while (reader.next()) {
    if (reader.field !== VOTES) continue
    const [group, from, to, term, preVote, lastIndex, lastTerm, transfer, voters] = reader.uints(9)
    const type = preVote === 0 ? 'vote' : 'preVote'
    const message = { type, from, to, term, lastIndex, lastTerm, transfer: transfer !== 0 } as const
    out.push({ group, message, ...(voters !== 0 && { voters }) })
  }
  return out
}

export function encodeVoteResponses(messages: readonly GroupMessage[]): Buffer {
  const writer = new WireWriter(messages.length * MESSAGE_BYTES)
  for (const message of messages) encodeVoteResponse(writer, VOTES, message)
  return writer.finish()
}

function encodeVoteResponse(writer: WireWriter, field: number, { group, message: m }: GroupMessage): void {
  if (m.type !== 'voteResponse' && m.type !== 'preVoteResponse') return
  const preVote = m.type === 'preVoteResponse' ? 1 : 0
  const { index, term } = m.committed ?? NO_COMMITTED
  const conditional = m.conditional === true ? 1 : 0
  writer.uints(field, [group, m.from, m.to, m.term, preVote, m.granted ? 1 : 0, index, term, conditional])
}

export function decodeVoteResponses(bytes: Uint8Array): GroupMessage[] {
  const out: GroupMessage[] = []
  const reader = new WireReader(bytes)
  while (reader.next()) {
    if (reader.field === VOTES) out.push(decodeVoteResponse(reader))
  }
  return out
}

function decodeVoteResponse(reader: WireReader): GroupMessage {
  const [group, from, to, term, preVote, granted, committedIndex, committedTerm, isConditional] = reader.uints(9)
  const type = preVote === 0 ? 'voteResponse' : 'preVoteResponse'
  const conditional = isConditional !== 0 && { conditional: true }
  const message = { type, from, to, term, granted: granted !== 0, ...conditional } as const
  if (committedIndex === NO_COMMITTED.index) return { group, message }
  return { group, message: { ...message, committed: { index: committedIndex, term: committedTerm } } }
}
