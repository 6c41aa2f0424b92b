/** Helpers for the flow names in record sets. */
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
