/** Members join, get their partitions, and leave. */
import { assignment, joinRequest, subscription } from '../../../../packages/broker/src/testing/kafka-teams.ts'
import { APIS, KafkaError } from '../../../../packages/kafka/src/index.ts'
import type { Conversation } from './conversation.ts'

const TOPIC = 'known'

function join(groupId: string, more: object = {}) {
  return joinRequest(groupId, subscription(TOPIC), more)
}

export async function askAboutGroups(server: Conversation): Promise<void> {
  await server.until('all groups are loaded', async () => {
    const groups = Array.from({ length: 500 }, (_, i) => ({ groupId: `group ${i}`, topics: null }))
    return (await server.client.ask(APIS.offsetFetch, { groups })).groups.every(
      ({ errorCode }) => errorCode === KafkaError.NONE,
    )
  })
  await askAsStranger(server)
  await askAsTwoMembers(server)
  await askAsStaticMember(server)
}

async function askAsStranger(server: Conversation): Promise<void> {
  const stranger = { groupId: 'nobody', memberId: 'stranger', generationId: 1 }
  await server.ask('no group', APIS.joinGroup, join(''))
  await server.ask('a session that is too short', APIS.joinGroup, join('nobody', { sessionTimeoutMs: 1 }))
  await server.ask('a session of a second', APIS.joinGroup, join('hasty', { sessionTimeoutMs: 1_000 }))
  await server.until('that session is over', async () => {
    const { groups } = await server.client.ask(APIS.listGroups, {})
    return groups.every(({ groupId }) => groupId !== 'hasty')
  })
  await server.ask('an unknown group', APIS.heartbeat, stranger)
  await server.ask('an unknown group', APIS.syncGroup, stranger, 3)
  await server.ask('an unknown group', APIS.leaveGroup, stranger, 2)
  await server.ask('an unknown group', APIS.describeGroups, { groups: ['nobody'] })
  await server.ask('an unknown group', APIS.deleteGroups, { groupsNames: ['nobody'] })
}

async function askAsTwoMembers(server: Conversation): Promise<void> {
  const groupId = 'team'
  const describe = (about: string) => server.ask(about, APIS.describeGroups, { groups: [groupId] })
  const { memberId } = await server.ask('without an id', APIS.joinGroup, join(groupId))
  const { generationId } = await server.ask('with its id', APIS.joinGroup, join(groupId, { memberId }))
  const first = { groupId, memberId, generationId }
  await describe('before the assignment')
  const assignments = [{ memberId, assignment: assignment(TOPIC) }]
  const protocol = { protocolType: 'consumer', protocolName: 'range' }
  await server.ask('a wrong generation', APIS.syncGroup, { ...first, ...protocol, generationId: 9, assignments })
  await server.ask('another protocol', APIS.syncGroup, { ...first, ...protocol, protocolName: 'other', assignments })
  await server.ask('the leader', APIS.syncGroup, { ...first, ...protocol, assignments })
  await server.ask('a member', APIS.heartbeat, first)
  await server.ask('a wrong generation', APIS.heartbeat, { ...first, generationId: 9 })
  await server.ask('an unknown member', APIS.heartbeat, { ...first, memberId: 'stranger' })
  await server.ask('another type of protocol', APIS.joinGroup, join(groupId, { protocolType: 'connect' }), 3)
  await describe('a stable group')
  await server.ask('a group with members', APIS.deleteGroups, { groupsNames: [groupId] })
  await server.ask('stable ones', APIS.listGroups, { statesFilter: ['Stable'] })
  await server.ask('a state in capitals', APIS.listGroups, { statesFilter: ['STABLE'] })
  await server.ask('a type in capitals', APIS.listGroups, { statesFilter: ['Stable'], typesFilter: ['Classic'] })
  await server.ask('another type', APIS.listGroups, { typesFilter: ['share'] })

  const other = server.newClient()
  const { memberId: secondId } = await server.keep(
    'a second member',
    APIS.joinGroup,
    other.ask(APIS.joinGroup, join(groupId)),
  )
  const joined = other.ask(APIS.joinGroup, join(groupId, { memberId: secondId }))
  await server.until(
    'the group rebalances',
    async () => (await server.client.ask(APIS.heartbeat, first)).errorCode !== KafkaError.NONE,
  )
  await server.ask('during a rebalance', APIS.heartbeat, first)
  await describe('during a rebalance')
  const next = await server.ask('the leader again', APIS.joinGroup, join(groupId, { memberId }))
  await server.keep('a follower', APIS.joinGroup, joined)
  const second = { groupId, memberId: secondId, generationId: next.generationId }
  await server.ask('the leader again', APIS.syncGroup, { ...second, ...protocol, memberId, assignments })
  await server.ask('a follower without partitions', APIS.syncGroup, second, 3)
  await server.ask('a member', APIS.leaveGroup, second, 0)
  await server.ask('a member and a stranger', APIS.leaveGroup, {
    groupId,
    members: [{ memberId }, { memberId: 'stranger' }],
  })
  await describe('after all have left')
}

async function askAsStaticMember(server: Conversation): Promise<void> {
  const [groupId, groupInstanceId] = ['static', 'one']
  const { memberId, generationId } = await server.ask(
    'a static member',
    APIS.joinGroup,
    join(groupId, { groupInstanceId }),
  )
  const before = { groupId, groupInstanceId, memberId, generationId }
  await server.ask(
    'a static member',
    APIS.syncGroup,
    { ...before, assignments: [{ memberId, assignment: assignment(TOPIC) }] },
    3,
  )
  const again = await server.ask('a static leader that restarts', APIS.joinGroup, join(groupId, { groupInstanceId }))
  await server.ask(
    'after a restart',
    APIS.syncGroup,
    { ...before, memberId: again.memberId, generationId: again.generationId },
    3,
  )
  await server.ask('a member that was replaced', APIS.heartbeat, before)
  await server.ask('a static member', APIS.describeGroups, { groups: [groupId] })
  await server.ask('a restart in version 5', APIS.joinGroup, join(groupId, { groupInstanceId }), 5)
  await server.ask('by instance', APIS.leaveGroup, {
    groupId,
    members: [{ groupInstanceId }, { groupInstanceId: 'two' }],
  })
}
