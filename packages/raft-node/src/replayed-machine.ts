/**
 * A state machine whose state is only in memory, and is built again at every start from the commands in the log. It
 * never writes a checkpoint, so the log must keep everything from its first entry on.
 */
import { FrameKind, framePayload } from '@millrace/record'
import type { AppliedPosition } from './group/machine-snapshots.ts'
import type { StateMachine } from './group/state-machine.ts'

const NOTHING: AppliedPosition = { index: 0, term: 0 }

/**
 * Creates a state machine from a function.
 *
 * @param run applies one command, in log order, and returns its result. Must be deterministic (no clock, no
 * randomness), must not modify the bytes, and must not throw, which would halt the replica.
 */
export function replayedMachine(run: (command: Uint8Array) => unknown): StateMachine {
  return {
    applied: NOTHING,
    apply: frames =>
      frames.map(frame => (frame.header.kind === FrameKind.command ? run(framePayload(frame)) : undefined)),
    leadership: () => undefined,
    checkpoint: () => Promise.resolve(NOTHING),
    close: () => Promise.resolve(),
  }
}
