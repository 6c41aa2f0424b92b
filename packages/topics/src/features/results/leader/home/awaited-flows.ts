/**
 * The flows whose last records a home has refused for now, because an ended flow still holds one of their ids. Their jobs
 * are acknowledged already, so a call that names such an id means the new flow. Only the leader knows them. No I/O.
 */
import type { FlowCondition, WaitingFlow } from '@millrace/proto'

/** Several times the longest backoff of a sender. One that stays away for longer is down, or has dropped the record. */
const SILENCE_MS = 3_000

export class AwaitedFlows {
  /** By id, the one that was sent longest ago first. */
  readonly #flows = new Map<string, { readonly after: readonly FlowCondition[]; readonly sentMs: number }>()

  refused(flows: readonly Pick<WaitingFlow, 'id' | 'after'>[], nowMs: number): void {
    for (const [id, { sentMs }] of this.#flows) {
      if (nowMs - sentMs < SILENCE_MS) break
      this.#flows.delete(id)
    }
    for (const { id, after } of flows) {
      this.#flows.delete(id)
      this.#flows.set(id, { after, sentMs: nowMs })
    }
  }

  arrived(ids: readonly string[]): void {
    for (const id of ids) this.#flows.delete(id)
  }

  /** @returns undefined if no flow with this id is awaited */
  conditionsOf(id: string, nowMs: number): readonly FlowCondition[] | undefined {
    const flow = this.#flows.get(id)
    return flow !== undefined && nowMs - flow.sentMs < SILENCE_MS ? flow.after : undefined
  }
}
