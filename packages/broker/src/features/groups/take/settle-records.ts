/** Settles records leased through TakeRecords, or renews their leases. */
import { type GroupService, type ReceiptSettlement, SettledAs, type SettleRecordsRequest } from '@millrace/proto'
import { checkNumber, MillraceError } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import { type ConsumerGroupInfo, type KeyId, keyIdOf, orderRefusal } from '@millrace/topics/consumers'
import { isStepEnd, mapped, runSliced } from '../../../base/slicing/run-sliced.ts'
import { yieldIfDue } from '../../../base/support/yield-if-due.ts'
import { cutoffsOf, inTime } from '../../../core/calls/in-time.ts'
import { retryUnknownOutcome } from '../../../core/calls/retry-unknown-outcome.ts'
import { checkPartition } from '../../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'
import type { PartitionMethod, Run } from '../../../core/cluster/node-call.ts'
import { ResultsCheck } from '../../results/check-results.ts'
import { outcomeOf } from '../consume/consume-stream.ts'
import { findGroup } from '../group-admin.ts'
import { assertKeyCalls } from '../keys/record-keys.ts'
import { formatReceipt, parseReceipt } from '../receipts.ts'
import { checkReport, keepReport } from '../reports.ts'
import { hasResults } from '../settled-results.ts'
import { checksumOf, type FirstResults } from './first-results.ts'

type Method = typeof GroupService.method.settleRecords

interface Unsettled {
  readonly lost: string[]
  readonly inDoubt: string[]
}

/** Resolves when everything is committed, with the receipts of records that the caller no longer held. */
export const settleRecords: PartitionMethod<Method> = {
  // Validate all settlements first, so that a call with an invalid one settles nothing.
  split: async (context, request) => {
    let { topic, group } = await findGroup(context, request)
    const requests = new Map<number, SettleRecordsRequest>()
    await checkOneOutcome(request.settlements)
    const check = new ResultsCheck(context)
    for (const [at, sent] of request.settlements.entries()) {
      if (isStepEnd(at)) await yieldIfDue()
      const settlement = hasResults(sent) ? { ...sent, results: await check.check(sent.results) } : sent
      const { outcome, delayMs, receipt } = settlement
      if (outcome !== SettledAs.UNSPECIFIED) outcomeOf(outcome)
      if (delayMs !== undefined) checkNumber('delayMs', delayMs)
      checkReport(settlement.report)
      if (settlement.pausesKey) checkPause(context, group, settlement)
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
    // Settlements with results need a deadline: they may wait for outbox capacity.
    const answer = await (request.settlements.some(hasResults)
      ? inTime(
          settleFirstResults(context.features.groups.firstResults, partition, group, request.settlements),
          cutoffsOf(call),
        )
      : settleHere(partition, group, request.settlements))
    for (const [at, { receipt, report }] of request.settlements.entries()) {
      if (report === undefined) continue
      keepReport(host, group.id, parseReceipt(receipt), report)
      if (isStepEnd(at)) await yieldIfDue()
    }
    return answer
  },
  join: answers => ({
    lost: answers.flatMap(({ lost }) => lost ?? []),
    inDoubt: answers.flatMap(({ inDoubt }) => inDoubt ?? []),
  }),
}

/**
 * Retries SettleRecords after an unknown outcome if all its settlements carry results, which the partition
 * deduplicates. The retry of a settlement without results would wrongly report its lease as lost if the first attempt
 * was stored.
 */
export function withRetries(run: Run<Method>): Run<Method> {
  return (context, request, call) =>
    request.settlements.every(hasResults)
      ? retryUnknownOutcome(call, () => run(context, request, call))
      : run(context, request, call)
}

/**
 * @throws MillraceError INVALID_ARGUMENT if a receipt with results is settled twice in one call, since only one outcome
 * can apply
 */
async function checkOneOutcome(settlements: readonly ReceiptSettlement[]): Promise<void> {
  if (!settlements.some(hasResults)) return
  const seen = new Map<string, ReceiptSettlement>()
  for (const [at, settlement] of settlements.entries()) {
    if (isStepEnd(at)) await yieldIfDue()
    if (settlement.outcome === SettledAs.UNSPECIFIED) continue
    const receipt = canonicalReceipt(settlement)
    const earlier = seen.get(receipt)
    if (earlier !== undefined && [earlier, settlement].some(hasResults)) {
      const message = `receipt: ${receipt} has results and is settled twice in this call; list it once, with all its results`
      throw new MillraceError('INVALID_ARGUMENT', message, { details: { receipt } })
    }
    seen.set(receipt, settlement)
  }
}

/** Normalises the receipt string that identifies a leased record, since its numbers may have leading zeros. */
function canonicalReceipt({ receipt }: ReceiptSettlement): string {
  return formatReceipt(parseReceipt(receipt))
}

/** Settles records, but reports a receipt as lost if an earlier call submitted different results for it. */
async function settleFirstResults(
  firstResults: FirstResults,
  partition: Partition,
  group: ConsumerGroupInfo,
  settlements: readonly ReceiptSettlement[],
): Promise<Unsettled> {
  const jobs = []
  for (const settlement of settlements.filter(hasResults)) {
    const checksum = await checksumOf(settlement.results)
    // Include the Raft term in the cache key: results submitted in an earlier term may never have been committed.
    const key = [group.id, partition.core.term, canonicalReceipt(settlement)].join()
    jobs.push({ settlement, key, is: firstResults.compare(key, checksum) })
  }
  const { first = [], other = [] } = Object.groupBy(jobs, ({ is }) => is)
  const late = new Set(other.map(({ settlement }) => settlement))
  const rest = settlements.filter(settlement => !late.has(settlement))
  try {
    const { lost, inDoubt } = await settleHere(partition, group, rest)
    return { lost: [...lost, ...Array.from(late, ({ receipt }) => receipt)], inDoubt }
  } catch (error) {
    for (const { key } of first) firstResults.forget(key)
    throw error
  }
}

async function settleHere(
  partition: Partition,
  group: ConsumerGroupInfo,
  settlements: readonly ReceiptSettlement[],
): Promise<Unsettled> {
  const pauses = await pausesOf(partition, settlements)
  const resultOf = ({ receipt, outcome, delayMs, error, results, unstarted, holdsKey }: ReceiptSettlement) => ({
    receipt,
    ...parseReceipt(receipt),
    ...(outcome !== SettledAs.UNSPECIFIED && { outcome: outcomeOf(outcome) }),
    unstarted,
    holdsKey,
    pauses: pauses.get(receipt),
    ...(delayMs !== undefined && { delayMs }),
    ...(error !== '' && { error }),
    ...(results.length > 0 && { results }),
  })
  const { lost, inDoubt } = await partition.groups.host.settleTaken(
    group,
    await runSliced(mapped(settlements, resultOf)),
  )
  return { lost: lost.map(({ receipt }) => receipt), inDoubt: inDoubt.map(({ receipt }) => receipt) }
}

/** @throws MillraceError INVALID_ARGUMENT, UNSUPPORTED */
function checkPause(context: BrokerContext, group: ConsumerGroupInfo, { outcome, delayMs }: ReceiptSettlement): void {
  if (outcome !== SettledAs.RETURNED || delayMs !== undefined)
    throw new MillraceError('INVALID_ARGUMENT', 'pausesKey: needs the outcome RETURNED, without a delay')
  const refusal = orderRefusal(group)
  if (refusal !== undefined) throw refusal
  assertKeyCalls(context)
}

/**
 * The keys to pause, by receipt. A record that the log no longer has pauses nothing.
 * @throws MillraceError INVALID_ARGUMENT for a record without a key
 */
async function pausesOf({ groups }: Partition, settlements: readonly ReceiptSettlement[]): Promise<Map<string, KeyId>> {
  const pausing = settlements.filter(({ pausesKey }) => pausesKey)
  const byOffset = Map.groupBy(pausing, ({ receipt }) => parseReceipt(receipt).offset)
  const pauses = new Map<string, KeyId>()
  for await (const [offset, key] of groups.readKeys([...byOffset.keys()].sort((a, b) => a - b))) {
    for (const { receipt } of byOffset.get(offset)!) {
      if (key === null)
        throw new MillraceError('INVALID_ARGUMENT', `receipt: the record of ${receipt} has no key to pause`)
      if (key !== undefined) pauses.set(receipt, keyIdOf(key))
    }
  }
  return pauses
}
