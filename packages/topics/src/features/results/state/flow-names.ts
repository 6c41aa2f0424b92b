/** Helpers for the flow names in record sets. */
import type { AddressedRecords } from '@millrace/proto'
import { type FlowName, MillraceError, recordSetFlows } from '@millrace/record'

/** A space is a safe separator, because topic names contain none. */
export function flowKey({ topic, id }: FlowName): string {
  return `${topic} ${id}`
}

export function flowOfKey(key: string): FlowName {
  const space = key.indexOf(' ')
  return { topic: key.slice(0, space), id: key.slice(space + 1) }
}

/** A variant of `recordSetFlows` for `apply`, which must not throw: an invalid record set has no flows. */
export function flowsIn(recordSet: Uint8Array): readonly (FlowName | undefined)[] {
  try {
    return recordSetFlows(recordSet) ?? []
  } catch (error) {
    if (error instanceof MillraceError) return []
    throw error
  }
}

/** Counts the records of each flow, by {@link flowKey}. */
export function jobsByFlow(recordSet: Uint8Array): ReadonlyMap<string, number> {
  const byName = new Map<FlowName, number>()
  for (const name of flowsIn(recordSet)) if (name !== undefined) byName.set(name, (byName.get(name) ?? 0) + 1)
  const byKey = new Map<string, number>()
  for (const [name, jobs] of byName) byKey.set(flowKey(name), jobs + (byKey.get(flowKey(name)) ?? 0))
  return byKey
}

/** The {@link flowKey} of the flow whose last record this result is. Undefined for other results. */
export function flowStartedBy({ topic, lastRecord }: AddressedRecords): string | undefined {
  return lastRecord && flowKey({ topic, id: lastRecord.id })
}
