export { ERRORS, MillraceError } from '@millrace/record'
export { type ApplyOptions, applyCommand } from './apply-command.ts'
export type { Clock } from './base/clock.ts'
export type { NodeEvent } from './base/node-event.ts'
export { type PayloadCopies, payloadCopies } from './base/payload-copies.ts'
export { RateLimit } from './base/rate-limit.ts'
export type { NodeTiming } from './base/timing.ts'
export type { InboundLimits } from './consensus/inbound-credit.ts'
export { type Fsm, type FsmSnapshot, openFsm } from './fsm.ts'
export { decodeGroupConfiguration, encodeGroupConfiguration } from './group/configuration-codec.ts'
export { abandonedError, givenUpAtOf } from './group/filler-frames.ts'
export { birthGroup, type GroupFounding, type GroupJoining, joinGroup } from './group/group-founding.ts'
export * from './group/group-handle.ts'
export { GroupMembers, type MemberChangeOptions } from './group/group-members.ts'
export { BIRTH_INDEX, BIRTH_TERM, birthBallot, birthRecord, type GroupBirth } from './group/initial-record.ts'
export {
  type AbandonedRange,
  abandonedRangeMessage,
  abandonedRangeOf,
  type Losses,
  lossesAfter,
  NO_LOSSES,
} from './group/losses.ts'
export { encodeLostRange, isGivenUp } from './group/lost-range.ts'
export * from './group/machine-snapshots.ts'
export * from './group/state-machine.ts'
export { UnfitError } from './group/unfit-error.ts'
export { type BootstrapOptions, FoundingError, type FoundingRefusal } from './node/group-bootstrap.ts'
export * from './node/node.ts'
export { createNode } from './node/raft-host.ts'
export type { FrameAnswer, FrameRefusal, FrameRequest } from './peers/frame-calls.ts'
export { createGrpcTransport, type GrpcTransport, type GrpcTransportOptions } from './peers/grpc/grpc-transport.ts'
export type { PeerSecurity, PeerTlsMode } from './peers/grpc/server/peer-security.ts'
export * from './peers/snapshot-calls.ts'
export type { StateAnswer, StateRequest } from './peers/state-calls.ts'
export * from './peers/transport.ts'
export type { WitnessOptions } from './peers/witnesses.ts'
export {
  createRaft,
  type Raft,
  type RaftFounding,
  type RaftMetrics,
  type RaftObserver,
  type RaftOptions,
  type RaftState,
} from './raft.ts'
export type { RepairTraffic } from './repair/repair-budget.ts'
export { replayedMachine } from './replayed-machine.ts'
export type { CreateCore } from './replica/host-services.ts'
export type { SnapshotOptions } from './snapshots/snapshot-options.ts'
export type { RunningTransfer, SnapshotTraffic } from './snapshots/snapshot-sends.ts'
