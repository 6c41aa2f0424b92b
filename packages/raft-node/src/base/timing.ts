/** The heartbeats and timeouts of a node's Raft groups. */

export interface NodeTiming {
  /** Heartbeat interval in milliseconds. Default 150. */
  readonly heartbeatMs?: number
  /** Minimum election timeout in milliseconds; the actual one is random in [min, 2 × min]. Default 1,500. */
  readonly electionTimeoutMinMs?: number
  /** Milliseconds by which replicas stagger their campaigns when the leader is known to be down. Default 40. */
  readonly campaignRankDelayMs?: number
  /** Interval between state machine checkpoints. Default 30 s. One is also written at shutdown. */
  readonly checkpointIntervalMs?: number
}

export const TIMING_DEFAULTS: Required<NodeTiming> = {
  heartbeatMs: 150,
  electionTimeoutMinMs: 1_500,
  campaignRankDelayMs: 40,
  checkpointIntervalMs: 30_000,
}

/**
 * Fills in the timing defaults.
 * @throws RangeError for invalid values
 */
export function resolveTiming(timing: NodeTiming = {}): Required<NodeTiming> {
  const resolved = { ...TIMING_DEFAULTS, ...timing }
  for (const [name, value] of Object.entries(resolved)) {
    if (!(value > 0)) throw new RangeError(`${name} is ${value}, it must be above 0`)
  }
  if (resolved.electionTimeoutMinMs < 2 * resolved.heartbeatMs) {
    throw new RangeError(
      `electionTimeoutMinMs ${resolved.electionTimeoutMinMs} must be at least twice heartbeatMs ${resolved.heartbeatMs}`,
    )
  }
  return resolved
}

/** The election timeout in heartbeat intervals. */
export function electionTicksOf({ electionTimeoutMinMs, heartbeatMs }: Required<NodeTiming>): number {
  return Math.max(2, Math.round(electionTimeoutMinMs / heartbeatMs))
}
