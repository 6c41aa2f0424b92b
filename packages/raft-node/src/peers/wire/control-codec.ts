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
    if (reader.field < HEARTBEATS || reader.field > READ_INDEXES) continue
    const type = reader.field
    const f = reader.uints(8)
    const group = f[1]!
    const envelope = { from: f[2]!, to: f[3]!, term: f[4]! }
    if (type === HEARTBEATS) {
      const message = { type: 'heartbeat', ...envelope, commit: f[5]!, context: f[6]! } as const
      if (f[8] !== 0) out.push({ group, message, fork: FORKS[f[8]!] ?? 'found' })
      else out.push(f[7] === 0 ? { group, message } : { group, message, quiet: f[7]! })
    } else if (type === TIMEOUTS_NOW) {
      out.push({ group, message: { type: 'timeoutNow', ...envelope } })
    } else {
      out.push({ group, message: { type: 'readIndex', ...envelope, context: f[5]! } })
    }
  }
  return { messages: out, beat }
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
    if (reader.field === LATE_VOTES) out.push(decodeVoteResponse(reader))
    if (reader.field !== HEARTBEAT_RESPONSES && reader.field !== READ_INDEX_RESPONSES) continue
    const type = reader.field
    const f = reader.uints(7)
    const group = f[1]!
    const envelope = { from: f[2]!, to: f[3]!, term: f[4]! }
    if (type === HEARTBEAT_RESPONSES) {
      const plain = { type: 'heartbeatResponse', ...envelope, context: f[5]! } as const
      const message = f[6] === 0 ? plain : ({ ...plain, lostTail: true } as const)
      out.push(f[7] === 0 ? { group, message } : { group, message, quiet: f[7]! })
    } else {
      out.push({ group, message: { type: 'readIndexResponse', ...envelope, index: f[5]!, context: f[6]! } })
    }
  }
  return { messages: out, beat }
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
    const f = reader.uints(9)
    const type = f[5] === 0 ? 'vote' : 'preVote'
    const envelope = { from: f[2]!, to: f[3]!, term: f[4]! }
    const message = { type, ...envelope, lastIndex: f[6]!, lastTerm: f[7]!, transfer: f[8] !== 0 } as const
    out.push({ group: f[1]!, message, ...(f[9] !== 0 && { voters: f[9]! }) })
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
  const f = reader.uints(9)
  const type = f[5] === 0 ? 'voteResponse' : 'preVoteResponse'
  const conditional = f[9] !== 0 && { conditional: true }
  const message = { type, from: f[2]!, to: f[3]!, term: f[4]!, granted: f[6] !== 0, ...conditional } as const
  const hasCommitted = f[7] !== NO_COMMITTED.index
  return { group: f[1]!, message: hasCommitted ? { ...message, committed: { index: f[7]!, term: f[8]! } } : message }
}
