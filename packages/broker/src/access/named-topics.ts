/** Topics that a request appends to beside its own: those of results, and those of the flows that its records are jobs of. */
import { isMessage, type Message } from '@bufbuild/protobuf'
import {
  type AddressedRecords,
  AppendAllRequestSchema,
  AppendRequestSchema,
  ConsumeRequestSchema,
  Permission,
  SettleRecordsRequestSchema,
  StartFlowRequestSchema,
} from '@millrace/proto'
import { MillraceError, recordSetFlows } from '@millrace/record'
import type { CallRights } from './call-rights.ts'

/** On the node that the caller has asked, since nodes may do everything. @throws MillraceError as `CallRights.require` */
export function checkNamedTopics(access: CallRights, request: Message): void {
  if (access.caller.type === 'anyone') return
  if (isMessage(request, ConsumeRequestSchema) || isMessage(request, SettleRecordsRequestSchema)) {
    for (const { results } of request.settlements) checkTargets(access, results)
  } else if (isMessage(request, AppendAllRequestSchema)) {
    checkFlowTopics(access, request.recordSet)
    checkTargets(access, request.others)
  } else if (isMessage(request, StartFlowRequestSchema)) {
    checkFlowTopics(access, request.recordSet)
    for (const { topic } of request.after) if (topic !== '') alsoRequire(access, Permission.KNOW_TOPIC, topic)
  } else if (isMessage(request, AppendRequestSchema) && request.body.case === 'recordSet') {
    checkFlowTopics(access, request.body.value)
  }
}

/** Counts the records in such a request towards the limits of its caller, whose later calls wait for them. */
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

/** A job brings the last record of its flow nearer. @throws MillraceError as `CallRights.require` */
export function checkFlowTopics(access: CallRights, recordSet: Uint8Array): void {
  if (access.caller.type === 'anyone') return
  for (const topic of flowTopicsOf(recordSet)) alsoRequire(access, Permission.APPEND, topic)
}

/** A long call goes on checking what it has required last, so that stays as it is. */
export function alsoRequire(access: CallRights, need: Permission, topic: string, group?: string): void {
  if (!access.may(need, topic, group)) access.require(need, topic, group)
}

function checkTargets(access: CallRights, targets: readonly AddressedRecords[]): void {
  for (const { topic, recordSet } of targets) {
    alsoRequire(access, Permission.APPEND, topic)
    checkFlowTopics(access, recordSet)
  }
}

function flowTopicsOf(recordSet: Uint8Array): ReadonlySet<string> {
  try {
    return new Set(recordSetFlows(recordSet)?.flatMap(flow => flow?.topic ?? []))
  } catch (error) {
    // The same error refuses the set where it is checked, and only the set.
    if (error instanceof MillraceError) return new Set()
    throw error
  }
}
