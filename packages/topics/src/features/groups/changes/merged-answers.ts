/**
 * Merges settlement responses to members. Each job with results is settled separately, and would otherwise cost one
 * message.
 */
import type { MemberMessage } from './member-table.ts'

interface Addressed {
  readonly member: number
  readonly message: MemberMessage
}

/**
 * Merges a member's consecutive settlement confirmations for one hand-out into one message. Preserves the message order
 * per member, and keeps the offsets in each message ascending.
 */
export function mergedAnswers(messages: readonly Addressed[]): readonly Addressed[] {
  const merged: Addressed[] = []
  const lastAnswers = new Map<number, { readonly fence: number; readonly offsets: number[] }>()
  for (const addressed of messages) {
    const { member, message } = addressed
    if (message.type !== 'ended' || message.as !== 'settled' || message.offsets.length !== 1) {
      lastAnswers.delete(member)
      merged.push(addressed)
      continue
    }
    const offset = message.offsets[0]!
    const last = lastAnswers.get(member)
    if (last?.fence === message.fence && last.offsets.at(-1)! < offset) last.offsets.push(offset)
    else {
      const answer = { ...message, offsets: [offset] }
      lastAnswers.set(member, answer)
      merged.push({ member, message: answer })
    }
  }
  return merged
}
