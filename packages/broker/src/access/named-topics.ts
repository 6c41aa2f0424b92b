/**
 * Permission checks for the additional topics that a request affects: targets of results and of dead letters, and
 * topics of its jobs' flows.
 */
import { isMessage, type Message } from '@bufbuild/protobuf'
import {
  type AddressedRecords,
  AlterGroupRequestSchema,
  AppendAllRequestSchema,
  AppendRequestSchema,
  ConsumeRequestSchema,
  CreateGroupRequestSchema,
  type FlowCondition,
  type GroupSettings,
  Permission,
  SettleRecordsRequestSchema,
  StartFlowRequestSchema,
  TakeRecordsRequestSchema,
} from '@millrace/proto'
import { MillraceError, recordSetFlows } from '@millrace/record'
import type { CallRights } from './call-rights.ts'

/**
 * Checks permissions for a request's additional topics. Must run on the receiving node, because forwarded calls have
 * all permissions.
 */
export function checkNamedTopics(access: CallRights, request: Message): void {
  if (access.caller.type === 'anyone') return
  if (isMessage(request, ConsumeRequestSchema)) {
    checkLetters(access, request, request.options?.settings)
    for (const { results } of request.settlements) checkTargets(access, results)
  } else if (isMessage(request, SettleRecordsRequestSchema)) {
    for (const { results } of request.settlements) checkTargets(access, results)
  } else if (isMessage(request, CreateGroupRequestSchema) || isMessage(request, TakeRecordsRequestSchema)) {
    checkLetters(access, request, request.options?.settings)
  } else if (isMessage(request, AlterGroupRequestSchema)) {
    checkLetters(access, request, request.settings)
  } else if (isMessage(request, AppendAllRequestSchema)) {
    checkFlowTopics(access, request.recordSet)
    checkTargets(access, request.others)
  } else if (isMessage(request, StartFlowRequestSchema)) {
    checkFlowTopics(access, request.recordSet)
    checkConditions(access, request.after)
  } else if (isMessage(request, AppendRequestSchema) && request.body.case === 'recordSet') {
    checkFlowTopics(access, request.body.value)
  }
}

/**
 * Charges the records in settlements, AppendAll and StartFlow to the caller's rate limit, throttling its later calls.
 */
export function countCarriedRecords(access: CallRights, request: Message): void {
  if (!access.isLimited) return
  for (const { recordSet } of carriedRecords(request)) access.count(recordSet.length)
}

function carriedRecords(request: Message): readonly Pick<AddressedRecords, 'recordSet'>[] {
  if (isMessage(request, ConsumeRequestSchema) || isMessage(request, SettleRecordsRequestSchema))
    return request.settlements.flatMap(({ results }) => results)
  if (isMessage(request, AppendAllRequestSchema)) return [request, ...request.others]
  return isMessage(request, StartFlowRequestSchema) ? [request] : []
}

/** Requires APPEND on the topic of each job's flow, because jobs help to trigger the flow's last record. */
export function checkFlowTopics(access: CallRights, recordSet: Uint8Array): void {
  if (access.caller.type === 'anyone') return
  for (const topic of flowTopicsOf(recordSet)) alsoRequire(access, Permission.APPEND, topic)
}

/** Requires an additional permission without replacing the one that a long-running call keeps rechecking. */
export function alsoRequire(access: CallRights, need: Permission, topic: string, group?: string): void {
  if (!access.may(need, topic, group)) access.require(need, topic, group)
}

function checkTargets(access: CallRights, targets: readonly AddressedRecords[]): void {
  for (const { topic, recordSet, lastRecord } of targets) {
    alsoRequire(access, Permission.APPEND, topic)
    checkFlowTopics(access, recordSet)
    checkConditions(access, lastRecord?.after ?? [])
  }
}

/** Without CONSUME, a caller that may only manage the group could have its records copied to a topic that it may read. */
function checkLetters(
  access: CallRights,
  { topic, group }: { readonly topic: string; readonly group: string },
  settings: GroupSettings | undefined,
): void {
  if (!settings?.deadLetters?.topic) return
  alsoRequire(access, Permission.APPEND, settings.deadLetters.topic)
  alsoRequire(access, Permission.CONSUME, topic, group)
}

function checkConditions(access: CallRights, after: readonly FlowCondition[]): void {
  for (const { topic } of after) if (topic !== '') alsoRequire(access, Permission.KNOW_TOPIC, topic)
}

function flowTopicsOf(recordSet: Uint8Array): ReadonlySet<string> {
  try {
    return new Set(recordSetFlows(recordSet)?.flatMap(flow => flow?.topic ?? []))
  } catch (error) {
    // Ignore a malformed record set here: validation rejects it later without failing the whole request.
    if (error instanceof MillraceError) return new Set()
    throw error
  }
}
