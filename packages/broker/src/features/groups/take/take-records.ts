/**
 * TakeRecords: leases a consumer group's records to callers without a stream. Each call is a separate member that holds
 * its records for `leaseMs`. Any node accepts the call and queries the partition leaders.
 */
import type { GroupService, TakenRecord, TakeRecordsRequest } from '@millrace/proto'
import { checkNumber, MillraceError } from '@millrace/record'
import { wallMs } from '@millrace/record/real-timers'
import type { TopicInfo } from '@millrace/topics'
import { catchUp, findTopic } from '../../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'
import type { HandledCall, Handler, RoutedCall, Run } from '../../../core/cluster/node-call.ts'
import { ensureGroup, findGroup } from '../group-admin.ts'
import { joinedMember, memberInfo } from '../member-info.ts'
import { returnRecords } from './return-taken.ts'
import { takeAnywhere } from './take-anywhere.ts'
import { randomMember, takeHere } from './take-here.ts'

type Calls = typeof GroupService.method

const LEASE_DEFAULT_MS = 60_000

/** @throws MillraceError UNKNOWN_TOPIC, INVALID_ARGUMENT, UNSUPPORTED, GROUP_DELETED */
export const takeRecords: Run<Calls['takeRecords']> = async (context, request, call) => {
  const { recordsMax, leaseMs, waitMs } = request
  // A protobuf field of 0 selects the default.
  if (recordsMax !== 0) checkNumber('takeMax', recordsMax, 'max')
  if (leaseMs !== 0) checkNumber('leaseMs', leaseMs)
  checkNumber('waitMs', waitMs)
  const topic = await findTopic(context, request.topic, request.topicId)
  const asked = {
    ...request,
    topicId: BigInt(topic.id),
    recordsMax: recordsMax || 1,
    leaseMs: leaseMs || LEASE_DEFAULT_MS,
    info: memberInfo(request.info, { access: call.access!, forwarded: call.forwarded }),
  }
  const records = await (call.forwarded
    ? takeForNode(context, asked, call)
    : takeForClient(context, topic, asked, call))
  if (records.length > 0) call.whenLost(() => void returnRecords(context, request, records))
  return { records: [...records] }
}

/** Creates the consumer group if necessary, retrying once if this node had missed its deletion. */
async function takeForClient(
  context: BrokerContext,
  topic: TopicInfo,
  asked: TakeRecordsRequest,
  call: RoutedCall<Calls['takeRecords']>,
): Promise<readonly TakenRecord[]> {
  const take = async (): Promise<readonly TakenRecord[]> =>
    takeAnywhere(
      context,
      { topic, group: await ensureGroup(context, topic, asked.group, asked.options, call.access) },
      asked,
      call,
    )
  try {
    return await take()
  } catch (error) {
    if (!(error instanceof MillraceError && error.code === 'UNKNOWN_GROUP')) throw error
    await catchUp(context)
    return take()
  }
}

async function takeForNode(
  context: BrokerContext,
  asked: TakeRecordsRequest,
  { signal, access }: HandledCall,
): Promise<readonly TakenRecord[]> {
  // The forwarding node has ensured that the consumer group exists, but the local catalogue may need to catch up.
  const target = await findGroup(context, asked)
  const { recordsMax, waitMs, leaseMs, info } = asked
  // Older nodes send no member id.
  const member = Number(asked.member) || randomMember()
  const calls = context.features.groups.forwardedTakes
  const finish = new AbortController()
  calls.set(member, finish)
  try {
    const request = { member, info: joinedMember(info!, wallMs()), recordsMax, waitMs, leaseMs, held: access?.held }
    return await takeHere(context, target, request, AbortSignal.any([finish.signal, signal]))
  } finally {
    calls.delete(member)
  }
}

export const finishTake: Handler<Calls['finishTake']> = (context, { member }) => {
  const call = context.features.groups.forwardedTakes.get(Number(member))
  call?.abort()
  return { found: call !== undefined }
}
