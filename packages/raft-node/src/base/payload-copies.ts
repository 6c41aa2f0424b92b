/**
 * Counts the frame bytes copied at each stage of a node. Benchmarks and tests enable it by setting `on`. Copies by the
 * kernel and the disk are not included.
 */

export interface PayloadCopies {
  /** Whether copies are counted. Default false. */
  on: boolean
  /** Bytes that the leader copies from payloads into frames. */
  sealed: number
  /** Bytes that grpc-js copies on a follower to reassemble socket chunks. */
  received: number
  /** Counts the bytes that a follower copies out of messages, so that frames do not keep their buffers alive. */
  owned: number
}

/** Process-wide counters of copied bytes. */
export const payloadCopies: PayloadCopies = { on: false, sealed: 0, received: 0, owned: 0 }

export function countCopy(stage: Exclude<keyof PayloadCopies, 'on'>, bytes: number): void {
  if (payloadCopies.on) payloadCopies[stage] += bytes
}
