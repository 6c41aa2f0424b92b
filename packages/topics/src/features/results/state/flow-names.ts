/** The flows that record sets name. */
import { type FlowName, MillraceError, recordSetFlows } from '@millrace/record'

/** The name of a topic has no space. */
export function flowKey({ topic, id }: FlowName): string {
  return `${topic} ${id}`
}

export function flowOfKey(key: string): FlowName {
  const space = key.indexOf(' ')
  return { topic: key.slice(0, space), id: key.slice(space + 1) }
}

/** As `recordSetFlows`, for `apply`, which must not throw: bytes that are no record set name no flows. */
export function flowsIn(recordSet: Uint8Array): readonly (FlowName | undefined)[] {
  try {
    return recordSetFlows(recordSet) ?? []
  } catch (error) {
    if (error instanceof MillraceError) return []
    throw error
  }
}
