/** Settles records that were taken without a stream, or starts their leases again. */
import { type GroupService, type ReceiptSettlement, SettledAs, type SettleRecordsRequest } from '@millrace/proto'
import { checkNumber } from '@millrace/record'
import type { ConsumerHost } from '@millrace/topics'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import { inPieces, isStepEnd, mapped } from '../../../base/pieces/in-pieces.ts'
import { giveWay } from '../../../base/support/give-way.ts'
import { cutoffsOf, inTime } from '../../../core/calls/in-time.ts'
import { untilCertain } from '../../../core/calls/until-certain.ts'
import { checkPartition } from '../../../core/catalogue/topic-lookup.ts'
import type { PartitionMethod, Run } from '../../../core/cluster/node-call.ts'
import { ResultsCheck } from '../../results/check-results.ts'
import { outcomeOf } from '../consume-stream.ts'
import { findGroup } from '../group-admin.ts'
import { parseReceipt } from '../receipts.ts'
import { checkReport, keepReport } from '../reports.ts'
import { hasResults } from '../settled-results.ts'

type Method = typeof GroupService.method.settleRecords

/** Resolves when everything is committed, with the receipts of records that the caller no longer held. */
export const settleRecords: PartitionMethod<Method> = {
  // All of them first: a call with a wrong one settles nothing.
  split: async (context, request) => {
    let { topic } = await findGroup(context, request)
    const requests = new Map<number, SettleRecordsRequest>()
    const check = new ResultsCheck(context)
    for (const [at, sent] of request.settlements.entries()) {
      if (isStepEnd(at)) await giveWay()
      const settlement = hasResults(sent) ? { ...sent, results: await check.check(sent.results) } : sent
      const { outcome, delayMs, receipt } = settlement
      if (outcome !== SettledAs.UNSPECIFIED) outcomeOf(outcome)
      if (delayMs !== undefined) checkNumber('delayMs', delayMs)
      checkReport(settlement.report)
      const { partition } = parseReceipt(receipt)
      if (partition >= topic.partitions.length) topic = (await findGroup(context, request, partition)).topic
      checkPartition(topic, partition)
      const known = requests.get(partition)
      if (known === undefined) requests.set(partition, { ...request, settlements: [settlement] })
      else known.settlements.push(settlement)
    }
    return { topic, requests }
  },
  handle: async (context, partition, request, call) => {
    const { group } = await findGroup(context, request)
    const { host } = partition.groups
    const settled = settleHere(host, group, request.settlements)
    // Results may have to wait for room.
    const answer = await (request.settlements.some(hasResults) ? inTime(settled, cutoffsOf(call)) : settled)
    for (const [at, { receipt, report }] of request.settlements.entries()) {
      if (report === undefined) continue
      keepReport(host, group.id, parseReceipt(receipt), report)
      if (isStepEnd(at)) await giveWay()
    }
    return answer
  },
  join: answers => ({
    lost: answers.flatMap(({ lost }) => lost ?? []),
    inDoubt: answers.flatMap(({ inDoubt }) => inDoubt ?? []),
  }),
}

/**
 * Repeats a call that only has settlements with results: the partition remembers that they have counted. A repeat of another
 * settlement would be answered as lost.
 */
export function withRepeats(run: Run<Method>): Run<Method> {
  return (context, request, call) =>
    request.settlements.every(hasResults)
      ? untilCertain(call, () => run(context, request, call))
      : run(context, request, call)
}

async function settleHere(
  host: ConsumerHost,
  group: ConsumerGroupInfo,
  settlements: readonly ReceiptSettlement[],
): Promise<{ lost: string[]; inDoubt: string[] }> {
  const resultOf = ({ receipt, outcome, delayMs, error, results }: ReceiptSettlement) => ({
    receipt,
    ...parseReceipt(receipt),
    ...(outcome !== SettledAs.UNSPECIFIED && { outcome: outcomeOf(outcome) }),
    ...(delayMs !== undefined && { delayMs }),
    ...(error !== '' && { error }),
    ...(results.length > 0 && { results }),
  })
  const { lost, inDoubt } = await host.settleTaken(group, await inPieces(mapped(settlements, resultOf)))
  return { lost: lost.map(({ receipt }) => receipt), inDoubt: inDoubt.map(({ receipt }) => receipt) }
}
