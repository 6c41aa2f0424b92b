/**
 * Converts between the core's one-way vote messages and the unary calls that carry them.
 *
 * The client sends one call per peer and turn. The server keeps each call open until every vote request in it has a
 * response, or until a timeout, since a voter that still has a leader does not respond at all. Responses delayed
 * further by a slow disk are sent on the heartbeat stream.
 */

import type { Client, sendUnaryData } from '@grpc/grpc-js'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import type { GroupMessage } from '../../transport.ts'
import { decodeVoteResponses, encodeVoteResponses, encodeVotes } from '../../wire/control-codec.ts'
import { PEER_METHODS } from '../server/peer-service.ts'
import { callPeer } from './peer-call.ts'

/** Maximum vote calls in flight to one peer. */
const CALLS_MAX = 64
const VOTES_PER_CALL_MAX = 1_024

/** Sends vote requests to one peer. */
export class VoteCaller {
  readonly #deadlineMs: number
  readonly #receive: (messages: readonly GroupMessage[]) => void
  #open = 0

  constructor(deadlineMs: number, receive: (messages: readonly GroupMessage[]) => void) {
    this.#deadlineMs = deadlineMs
    this.#receive = receive
  }

  /** @returns false if vote requests were dropped because too many calls are in flight */
  ask(client: Client, hello: Buffer, votes: readonly GroupMessage[]): boolean {
    for (let at = 0; at < votes.length; at += VOTES_PER_CALL_MAX) {
      if (this.#open >= CALLS_MAX) return false
      this.#call(client, { hello, request: encodeVotes(votes.slice(at, at + VOTES_PER_CALL_MAX)) })
    }
    return true
  }

  #call(client: Client, asked: { hello: Buffer; request: Uint8Array }): void {
    this.#open += 1
    const answered = callPeer(client, PEER_METHODS.requestVote, asked, this.#deadlineMs, decodeVoteResponses)
    answered.then(
      messages => {
        this.#open -= 1
        this.#receive(messages)
      },
      // A failed call is just a missing vote: the candidate will retry.
      () => {
        this.#open -= 1
      },
    )
  }
}

interface PendingCall {
  readonly fromNode: number
  /** The terms of the unanswered vote requests, under the key that matches each with its response. */
  readonly open: Map<string, number>
  readonly answers: GroupMessage[]
  readonly welcome: Buffer
  readonly answer: sendUnaryData<Buffer>
  readonly timer: NodeJS.Timeout
}

/** The server side of the vote calls from all peers. */
export class VoteAnswers {
  readonly #windowMs: number
  readonly #calls = new Set<PendingCall>()

  /** @param windowMs how long a vote call waits for responses, which replicas may never send */
  constructor(windowMs: number) {
    this.#windowMs = windowMs
  }

  expect(fromNode: number, votes: readonly GroupMessage[], welcome: Buffer, answer: sendUnaryData<Buffer>): void {
    const open = new Map<string, number>()
    for (const { group, message } of votes) {
      if (message.type !== 'vote' && message.type !== 'preVote') continue
      open.set(voteKey(group, message.type, message.to, message.from), message.term)
    }
    const timer = setTimeout(() => this.#finish(call), this.#windowMs)
    const call: PendingCall = { fromNode, open, answers: [], welcome, answer, timer }
    this.#calls.add(call)
  }

  /**
   * Adds each local vote response to the oldest call that awaits it.
   *
   * @returns the responses whose calls have already ended, for example because persisting the vote was slow
   */
  take(toNode: number, messages: readonly GroupMessage[]): readonly GroupMessage[] {
    const late = messages.filter(answer => !this.#take(toNode, answer))
    for (const call of [...this.#calls]) if (call.open.size === 0) this.#finish(call)
    return late
  }

  close(): void {
    for (const call of [...this.#calls]) this.#finish(call)
  }

  #take(toNode: number, answer: GroupMessage): boolean {
    const { group, message } = answer
    if (message.type !== 'voteResponse' && message.type !== 'preVoteResponse') return false
    const asked = message.type === 'voteResponse' ? 'vote' : 'preVote'
    const key = voteKey(group, asked, message.from, message.to)
    for (const call of this.#calls) {
      const term = call.fromNode === toNode ? call.open.get(key) : undefined
      if (term === undefined || (message.granted && message.term !== term)) continue
      call.open.delete(key)
      call.answers.push(answer)
      return true
    }
    return false
  }

  #finish(call: PendingCall): void {
    clearTimeout(call.timer)
    this.#calls.delete(call)
    call.answer(null, Buffer.concat([call.welcome, encodeVoteResponses(call.answers)]))
  }
}

function voteKey(group: number, type: 'vote' | 'preVote', voter: number, candidate: number): string {
  return `${group}/${type}/${voter}/${candidate}`
}
