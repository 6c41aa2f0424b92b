import { formatBytes, formatCount } from '../terminal/quantities.ts'
import type { CopyProgress, PartitionSummary, SnapshotProgress } from './cluster-summary.ts'
import { FAULT_TEXTS, type ReplicaFault } from './replica-faults.ts'

type Lags = Pick<PartitionSummary, 'lag' | 'snapshots' | 'copies' | 'faults'>

/**
 * Lists the replicas that are behind and by how much, or do not count for another reason: `node 3 by 1,234 (copying:
 * entry 400 of 1,634)`, `node 2 has a full disk`.
 */
export function lagText({ lag, snapshots, copies, faults }: Lags): string {
  const behind = [...lag].flatMap(([node, entries]) => (entries > 0 ? node : []))
  const texts = [...new Set([...behind, ...faults.keys(), ...copies.keys()])].map(node => {
    const fault = faults.get(node)
    const copy = copies.get(node)
    // The missing replica is the one that the copy replaces.
    const state = stateText(lag.get(node) ?? 0, copy !== undefined && fault === 'missing' ? undefined : fault)
    return `node ${node} ${state}${snapshotText(snapshots.get(node)) || copyText(copy)}`
  })
  return texts.join(', ') || '-'
}

function stateText(entries: number, fault: ReplicaFault | undefined): string {
  if (!Number.isFinite(entries)) return fault === undefined || fault === 'outOfContact' ? 'away' : FAULT_TEXTS[fault]
  if (fault === undefined || fault === 'behind') return `by ${formatCount(entries)}`
  if (entries === 0) return FAULT_TEXTS[fault]
  return `by ${formatCount(entries)} (${fault === 'stalled' ? 'does not advance' : FAULT_TEXTS[fault]})`
}

function snapshotText(snapshot: SnapshotProgress | undefined): string {
  if (snapshot === undefined || snapshot.bytesTotal === 0) return ''
  const { bytes, bytesTotal } = snapshot
  const percent = Math.floor((100 * bytes) / bytesTotal)
  return ` (snapshot: ${percent} % of ${formatBytes(bytesTotal)})`
}

function copyText(copy: CopyProgress | undefined): string {
  return copy === undefined ? '' : ` (copying: entry ${formatCount(copy.index)} of ${formatCount(copy.lastIndex)})`
}
