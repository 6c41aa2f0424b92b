export { ClassicGroup, type ClassicGroupOptions, type ClassicState } from './classic-group.ts'
export { addAssignedTopics, addSubscribedTopics, assignedPartitions, CONSUMER_PROTOCOL } from './consumer-protocol.ts'
export type {
  GroupMember,
  JoinRequest,
  JoinResponse,
  MemberPosition,
  SyncRequest,
  SyncResponse,
} from './group-member.ts'
