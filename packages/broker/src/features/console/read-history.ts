/** Merges the time series of all nodes. Each node has data for the partitions that it led. */
import { create } from '@bufbuild/protobuf'
import { type ConsoleService, Permission, ReadHistoryResponseSchema } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { wallMs } from '@millrace/record/real-timers'
import type { CallRights } from '../../access/call-rights.ts'
import type { ScatterGatherMethod } from '../../core/cluster/node-call.ts'
import { otherNodes } from '../../core/cluster/other-nodes.ts'
import { isMaximum } from './history.ts'
import { LONG, SHORT } from './series.ts'

/** @throws MillraceError INVALID_ARGUMENT, PERMISSION_DENIED */
export const readHistory: ScatterGatherMethod<typeof ConsoleService.method.readHistory> = {
  handle: async (context, { series, from }, { access }) => {
    for (const name of series) checkSeries(name, access)
    const { history } = context.features.console
    const nowMs = wallMs()
    // Use the fine-grained time series if it covers the requested period. Allow two sampling intervals of slack for the
    // request's time in transit.
    const steps = nowMs - Number(from) <= SHORT.stepMs * (SHORT.count + 2) ? SHORT : LONG
    const firstMs = Math.max(Number(from), nowMs - steps.stepMs * steps.count)
    return create(ReadHistoryResponseSchema, {
      firstTime: BigInt(Math.floor(firstMs / steps.stepMs) * steps.stepMs),
      stepMs: steps.stepMs,
      series: series.map(name => ({ name, values: history.get(name)?.read(steps, firstMs, nowMs) ?? [] })),
      isCut: history.isCut,
    })
  },
  others: otherNodes,
  join: (_context, _request, [own, ...others]) => {
    // Align the time series: another node's start time differs if its clock is skewed or it just entered a new sampling
    // interval.
    const shiftOf = (firstTime: bigint): number => Number(firstTime - own.firstTime) / own.stepMs
    for (const { firstTime, series, stepMs, isCut } of others) {
      own.isCut ||= isCut
      if (stepMs !== own.stepMs) continue
      for (const [at, { name, values }] of series.entries())
        own.series[at]!.values = combined(own.series[at]!.values, values, shiftOf(firstTime), isMaximum(name))
    }
    return own
  },
}

/**
 * Merges two time series.
 * @param shift number of intervals by which `b` starts later than `a`
 */
function combined(a: readonly number[], b: readonly number[], shift: number, byMax: boolean): number[] {
  const length = Math.max(a.length, b.length === 0 ? 0 : b.length + shift)
  return Array.from({ length }, (_, step) => {
    const [x = Number.NaN, y = Number.NaN] = [a[step], b[step - shift]]
    if (Number.isNaN(x) || Number.isNaN(y)) return Number.isNaN(x) ? y : x
    return byMax ? Math.max(x, y) : x + y
  })
}

function checkSeries(name: string, access: CallRights | undefined): void {
  const [kind, subject = '', group = ''] = name.split('/')
  if (kind === 'node') access?.require(Permission.MONITOR)
  else if (kind === 'topic') access?.require(Permission.KNOW_TOPIC, subject)
  else if (kind === 'group') access?.require(Permission.KNOW_TOPIC, subject, group)
  else throw new MillraceError('INVALID_ARGUMENT', `series ${JSON.stringify(name)}: is none of a node, topic or group`)
}
