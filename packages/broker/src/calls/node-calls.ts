/**
 * The single entry point for unary calls from clients, HTTP routes and local handlers. Checks permissions and quotas,
 * audits administrative actions, and routes the method according to the call table.
 */

import { create, type DescMethodUnary, isMessage, type Message } from '@bufbuild/protobuf'
import {
  BackupService,
  CancelScheduledByPrefixRequestSchema,
  CreateGroupResponseSchema,
  CreateTopicResponseSchema,
  LogService,
  Permission,
} from '@millrace/proto'
import { performance } from '@millrace/record/real-timers'
import type { CallRights } from '../access/call-rights.ts'
import { usernameOf } from '../access/caller.ts'
import { countCarriedRecords } from '../access/named-topics.ts'
import { needOf, targetOf } from '../access/needs.ts'
import { isAct } from '../access/permissions.ts'
import type { Row } from '../core/calls/row.ts'
import { retryableIfBehind } from '../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../core/cluster/broker-context.ts'
import type { AnswerOf, NodeCall, RequestOf } from '../core/cluster/call-options.ts'
import type { HandledCall, RoutedCall } from '../core/cluster/node-call.ts'
import type { PeerClients } from '../core/cluster/node-directory.ts'
import { actOf } from '../features/console/activity.ts'
import { CALLS } from './call-table.ts'
import { checkRequest, sizeOf } from './check-request.ts'

/** The permissions that mark a method as read-only. */
const READS: ReadonlySet<Permission> = new Set([
  Permission.KNOWN,
  Permission.KNOW_TOPIC,
  Permission.READ,
  Permission.MONITOR,
])

export function changesNothing(method: DescMethodUnary): boolean {
  const { describeErasure, listErasable } = LogService.method
  return READS.has(needOf(method)) || method === describeErasure || method === listErasable
}

/** @param context returns the node's context; lazy because the context's `call` is this function's result */
export function nodeCalls(context: () => BrokerContext): NodeCall {
  return async (method, init, options = {}) => {
    const row = rowOf(method)
    const request = create(method.input, init) as RequestOf<typeof method>
    const { access, signal = context().stopping, forwarded = false, whenLost = () => undefined } = options
    const limit = performance.now() + row.limitMs(request)
    const call = { access, signal, forwarded, whenLost, deadline: Math.min(options.deadline ?? limit, limit) }
    const run = async () =>
      create(method.output, await row.run(context(), request, routed(context(), row, call))) as AnswerOf<typeof method>
    if (access === undefined) return run()
    checkRequest(access, method, request)
    if (row.aboveLimits === 'waits') await access.untilAllowed(call.deadline, signal)
    access.countRequest(row.aboveLimits === 'allowed')
    countCarriedRecords(access, request)
    const what = `${method.parent.name}/${method.name}`
    // Shutdown waits for writes in flight, but not for long polls, which end as soon as the node stops.
    const isWrite = !changesNothing(method) && !row.waits
    const { nextTopicId } = context().topics
    const answer = await access
      .audited(
        changesNothing(method) ? Permission.READ : needOf(method),
        what,
        targetOf(request),
        isWrite ? () => context().writes.run(run) : run,
      )
      .catch((error: unknown) => {
        throw forwarded ? error : retryableIfBehind(error, nextTopicId)
      })
    if (!forwarded) noteAct(context(), access, method, request, answer)
    const bytes = sizeOf(access, method, answer)
    // Never delay the response to a write: a lease could expire, or the caller could time out and retry.
    if (changesNothing(method)) await access.pace(bytes)
    else access.count(bytes)
    return answer
  }
}

/** Adds an administrative call to the console's activity list. */
function noteAct(
  context: BrokerContext,
  access: CallRights,
  method: DescMethodUnary,
  request: Message,
  answer: Message,
): void {
  const changed = changedSettingsOf(answer)
  const isAdministrative = isAct(needOf(method)) && !changesNothing(method)
  if (!isAdministrative && changed.length === 0) return
  const { dryRun, renews } = request as { readonly dryRun?: boolean; readonly renews?: boolean }
  if (dryRun === true || renews === true || method.name.startsWith('List')) return
  if (isLaterPortion(request)) return
  // An archiver takes a cut every few seconds, which would push everything else out of the list.
  if (method === BackupService.method.takeCut) return
  const { topic = '', group = '', name = '', node } = targetOf(request) as Readonly<Record<string, string | undefined>>
  const subject = [topic, group].filter(Boolean).join('/') || name || (node === undefined ? '' : `node ${node}`)
  const act = changed.length > 0 ? `change ${changed.join(', ')} of` : actOf(method.name, request as object)
  context.features.console.activity.add({
    code: 'CALL',
    message: `${act} ${subject}`.trim(),
    identity: access.identity,
    username: usernameOf(access.caller),
    address: access.address,
    topic,
    group,
  })
}

/** The settings that a program has changed by naming them for an existing topic or consumer group. */
function changedSettingsOf(answer: Message): readonly string[] {
  const isEnsured = isMessage(answer, CreateTopicResponseSchema) || isMessage(answer, CreateGroupResponseSchema)
  return isEnsured ? answer.changed : []
}

/**
 * Whether a request is a follow-up call of cancelling scheduled records by prefix. The console lists all calls of one
 * cancellation as one action.
 */
function isLaterPortion(request: Message): boolean {
  return isMessage(request, CancelScheduledByPrefixRequestSchema) && (request.partition > 0 || request.after > 0n)
}

function rowOf<M extends DescMethodUnary>(method: M): Row<M> {
  const row = CALLS.get(method)
  if (row === undefined) throw new Error(`${method.parent.typeName}/${method.name} is not in the table of calls`)
  return row as unknown as Row<M>
}

function routed<M extends DescMethodUnary>(
  { forwarder }: BrokerContext,
  { method, waits }: Row<M>,
  call: HandledCall,
): RoutedCall<M> {
  return {
    ...call,
    pass: (node, request, options = {}) => {
      const send = (clients: PeerClients) => {
        const leftMs = Math.max(1, Math.floor(call.deadline - performance.now()))
        const { signal = call.signal, timeoutMs = leftMs } = options
        return clients.call(method, request, { signal, timeoutMs, waits })
      }
      if (options.isBackground === true) return forwarder.runInBackground(node, send)
      return forwarder.run(node, send, waits ? 'takesMax' : 'forwardsMax')
    },
  }
}
