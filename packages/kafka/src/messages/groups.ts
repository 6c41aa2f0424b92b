/** Schemas of Kafka's consumer group APIs. */
import { api, bool, bytes, errorCode, group, int32, list, text, textOrNull } from './fields.ts'

const joinGroup = api({
  key: 11,
  name: 'JoinGroup',
  versions: [0, 9],
  flexibleSince: 6,
  request: {
    groupId: text(),
    sessionTimeoutMs: int32(),
    rebalanceTimeoutMs: int32({ since: 1, initial: -1 }),
    memberId: text(),
    groupInstanceId: textOrNull({ since: 5 }),
    protocolType: text(),
    protocols: list(group({ name: text(), metadata: bytes() })),
    reason: textOrNull({ since: 8 }),
  },
  answer: {
    throttleTimeMs: int32({ since: 2 }),
    errorCode: errorCode(),
    generationId: int32({ initial: -1 }),
    protocolType: textOrNull({ since: 7 }),
    protocolName: textOrNull({ nullSince: 7 }),
    leader: text(),
    skipAssignment: bool({ since: 9 }),
    memberId: text(),
    members: list(group({ memberId: text(), groupInstanceId: textOrNull({ since: 5 }), metadata: bytes() })),
  },
})

const syncGroup = api({
  key: 14,
  name: 'SyncGroup',
  versions: [0, 5],
  flexibleSince: 4,
  request: {
    groupId: text(),
    generationId: int32(),
    memberId: text(),
    groupInstanceId: textOrNull({ since: 3 }),
    protocolType: textOrNull({ since: 5 }),
    protocolName: textOrNull({ since: 5 }),
    assignments: list(group({ memberId: text(), assignment: bytes() })),
  },
  answer: {
    throttleTimeMs: int32({ since: 1 }),
    errorCode: errorCode(),
    protocolType: textOrNull({ since: 5 }),
    protocolName: textOrNull({ since: 5 }),
    assignment: bytes(),
  },
})

const heartbeat = api({
  key: 12,
  name: 'Heartbeat',
  versions: [0, 4],
  flexibleSince: 4,
  request: {
    groupId: text(),
    generationId: int32(),
    memberId: text(),
    groupInstanceId: textOrNull({ since: 3 }),
  },
  answer: { throttleTimeMs: int32({ since: 1 }), errorCode: errorCode() },
})

const leaveGroup = api({
  key: 13,
  name: 'LeaveGroup',
  versions: [0, 5],
  flexibleSince: 4,
  request: {
    groupId: text(),
    memberId: text({ until: 2 }),
    members: list(group({ memberId: text(), groupInstanceId: textOrNull(), reason: textOrNull({ since: 5 }) }), {
      since: 3,
    }),
  },
  answer: {
    throttleTimeMs: int32({ since: 1 }),
    errorCode: errorCode(),
    members: list(group({ memberId: text(), groupInstanceId: textOrNull(), errorCode: errorCode() }), { since: 3 }),
  },
})

const describeGroups = api({
  key: 15,
  name: 'DescribeGroups',
  versions: [0, 5],
  flexibleSince: 5,
  request: { groups: list(text()), includeAuthorizedOperations: bool({ since: 3 }) },
  answer: {
    throttleTimeMs: int32({ since: 1 }),
    groups: list(
      group({
        errorCode: errorCode(),
        groupId: text(),
        groupState: text(),
        protocolType: text(),
        protocolData: text(),
        members: list(
          group({
            memberId: text(),
            groupInstanceId: textOrNull({ since: 4 }),
            clientId: text(),
            clientHost: text(),
            memberMetadata: bytes(),
            memberAssignment: bytes(),
          }),
        ),
        authorizedOperations: int32({ since: 3, initial: -2_147_483_648 }),
      }),
    ),
  },
})

const listGroups = api({
  key: 16,
  name: 'ListGroups',
  versions: [0, 5],
  flexibleSince: 3,
  request: { statesFilter: list(text(), { since: 4 }), typesFilter: list(text(), { since: 5 }) },
  answer: {
    throttleTimeMs: int32({ since: 1 }),
    errorCode: errorCode(),
    groups: list(
      group({
        groupId: text(),
        protocolType: text(),
        groupState: text({ since: 4 }),
        groupType: text({ since: 5 }),
      }),
    ),
  },
})

const deleteGroups = api({
  key: 42,
  name: 'DeleteGroups',
  versions: [0, 2],
  flexibleSince: 2,
  request: { groupsNames: list(text()) },
  answer: { throttleTimeMs: int32(), results: list(group({ groupId: text(), errorCode: errorCode() })) },
})

export const GROUPS = { joinGroup, syncGroup, heartbeat, leaveGroup, describeGroups, listGroups, deleteGroups } as const
