import { formatBytes, formatCount } from '../terminal/quantities.ts'
import type { PartitionSummary, SnapshotProgress } from './cluster-summary.ts'
import { FAULT_TEXTS, type ReplicaFault } from './replica-faults.ts'

/**
 * Which replicas are behind and by how much, or do not count for another reason: `node 3 by 1,234 (snapshot: 45 % of
 * 3.1 MiB)`, `node 2 has a full disk`.
 */
export function lagText({ lag, snapshots, faults }: Pick<PartitionSummary, 'lag' | 'snapshots' | 'faults'>): string {
  const behind = [...lag].flatMap(([node, entries]) => (entries > 0 ? node : []))
  const texts = [...new Set([...behind, ...faults.keys()])].map(
    node => `node ${node} ${stateText(lag.get(node) ?? 0, faults.get(node))}${snapshotText(snapshots.get(node))}`,
  )
  return texts.join(', ') || '-'
}

function stateText(entries: number, fault: ReplicaFault | undefined): string {
  if (!Number.isFinite(entries)) return 'away'
  if (fault === undefined || fault === 'behind') return `by ${formatCount(entries)}`
  if (entries === 0) return FAULT_TEXTS[fault]
  return `by ${formatCount(entries)} (${fault === 'stalled' ? 'does not advance' : FAULT_TEXTS[fault]})`
}

function snapshotText(snapshot: SnapshotProgress | undefined): string {
  if (snapshot === undefined) return ''
  const { bytes, bytesTotal } = snapshot
  const percent = bytesTotal === 0 ? 100 : Math.floor((100 * bytes) / bytesTotal)
  return ` (snapshot: ${percent} % of ${formatBytes(bytesTotal)})`
}
