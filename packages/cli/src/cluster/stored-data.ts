/** Formats the progress and findings of the nodes' background verification of stored data. */
import type { StoredDataCheck } from '@millrace/proto'
import type { NodeReport } from './cluster-summary.ts'

/** Returns one line for all nodes, or nothing if no node verifies its stored data. */
export function storedDataLines(nodes: readonly NodeReport[]): string[] {
  const parts = nodes.flatMap(({ node, status }) =>
    status?.storedData === undefined ? [] : [`node ${node} ${textOf(status.storedData)}`],
  )
  return parts.length === 0 ? [] : [`stored data checked: ${parts.join(', ')}`, '']
}

function textOf({ bytesChecked, bytesTotal, lastRoundEnded, damaged }: StoredDataCheck): string {
  const percent = bytesTotal === 0n ? 100n : (100n * bytesChecked) / bytesTotal
  const notes = []
  if (lastRoundEnded > 0n) notes.push(`last whole ${new Date(Number(lastRoundEnded)).toISOString().slice(0, 16)}Z`)
  if (damaged > 0n) notes.push(`${damaged} damaged ${damaged === 1n ? 'place' : 'places'} found`)
  return notes.length === 0 ? `${percent} %` : `${percent} % (${notes.join('; ')})`
}

export function storedDataJson(check: StoredDataCheck | undefined): object | null {
  if (check === undefined) return null
  const { bytesChecked, bytesTotal, lastRoundEnded, damaged } = check
  return {
    bytesChecked: Number(bytesChecked),
    bytesTotal: Number(bytesTotal),
    lastRoundEnded: lastRoundEnded === 0n ? null : new Date(Number(lastRoundEnded)).toISOString(),
    damaged: Number(damaged),
  }
}
