/** Progress and result output of the backup commands. */
import type { BackupManifest, BackupProgress, BackupReport } from '@millrace/broker'
import { formatBytes, formatCount, formatCounted } from '../terminal/quantities.ts'
import { left, right, tableLines } from '../terminal/table.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { mismatchLines } from './result-mismatches.ts'

const LIVE_INTERVAL_MS = 100
const NOTE_INTERVAL_MS = 5_000

/** Shows progress in place on a terminal, and as occasional lines on stderr otherwise. */
export class ProgressLine {
  readonly #terminal: Terminal
  #shownMs = performance.now()

  constructor(terminal: Terminal) {
    this.#terminal = terminal
  }

  show(line: string): void {
    const nowMs = performance.now()
    const { interactive } = this.#terminal
    if (nowMs - this.#shownMs < (interactive ? LIVE_INTERVAL_MS : NOTE_INTERVAL_MS)) return
    this.#shownMs = nowMs
    if (interactive) this.#terminal.live(line)
    else this.#terminal.note(line)
  }

  end(): void {
    this.#terminal.live('')
  }
}

export function copyingLine({ groups, groupsTotal, bytes }: BackupProgress): string {
  return `copying: ${groups} of ${groupsTotal} groups, ${formatBytes(bytes)}`
}

export function shareOf(bytes: number, total: number): string {
  return `${total === 0 ? 100 : Math.floor((100 * bytes) / total)} %, ${formatBytes(bytes)} of ${formatBytes(total)}`
}

/** Summarises a backup in one line: partitions, topics, records and bytes. */
export function extentOf({ groups }: BackupManifest): string {
  const partitions = groups.filter(({ topic }) => topic !== '')
  const topics = new Set(partitions.map(({ topic }) => topic)).size
  const records = partitions.reduce((sum, group) => sum + recordsOf(group), 0)
  const bytes = groups.reduce(
    (sum, { frames, state, kept }) => sum + frames.bytes + state.bytes + (kept?.bytes ?? 0),
    0,
  )
  const of = `${formatCounted(partitions.length, 'partition')} of ${formatCounted(topics, 'topic')}`
  return `${of}, ${formatCounted(records, 'record')}, ${formatBytes(bytes)}`
}

/** Counts a partition's records in a backup. Compacted offsets count once, from the kept files instead of the log. */
function recordsOf({
  point,
  frames,
  kept,
}: Pick<BackupManifest['groups'][number], 'point' | 'frames' | 'kept'>): number {
  return kept === undefined ? frames.records : kept.records + Math.min(frames.records, point.nextOffset - kept.end)
}

function offsetRange(first: number, next: number): string {
  return next === first ? '-' : `${first} to ${next - 1}`
}

/** Formats a table of the position at which each Raft group's backup ends. */
export function pointLines({ groups }: BackupManifest): string[] {
  return tableLines(
    [...left('partition'), ...right('records'), ...left('offsets'), ...right('up to entry'), ...left('newest entry')],
    groups.map(({ topic, partition, base, point, frames, kept }) => [
      topic === '' ? '(catalogue)' : `${topic}/${partition}`,
      topic === '' ? '' : formatCount(recordsOf({ point, frames, ...(kept && { kept }) })),
      topic === '' ? '' : offsetRange(kept?.records ? kept.start : base.nextOffset, point.nextOffset),
      String(point.index),
      point.timestamp === 0 ? '-' : new Date(point.timestamp).toISOString(),
    ]),
  )
}

export function printReport(
  terminal: Terminal,
  dir: string,
  { manifest, damage, others, mismatches, lostForks }: BackupReport,
): void {
  for (const { file, what } of damage) terminal.print(`${terminal.paint('red', 'damaged')}      ${file}: ${what}`)
  for (const file of others) terminal.print(`not checked  ${file}: no part of the backup`)
  if (manifest !== undefined) {
    for (const line of pointLines(manifest)) terminal.print(line)
    const of = `of cluster ${manifest.clusterId}, begun ${manifest.startedAt}`
    terminal.print(`${dir}: ${of}; ${extentOf(manifest)}`)
    for (const topic of manifest.leftOut)
      terminal.print(`without topic ${topic}, which was not asked for or is newer than the backup`)
    for (const line of mismatchLines(mismatches, lostForks)) terminal.print(line)
  }
  const places = damage.length === 1 ? '1 place is damaged' : `${formatCount(damage.length)} places are damaged`
  const advice = 'use another backup; what is whole in this one is not restored without the rest'
  terminal.print(
    damage.length === 0 ? terminal.paint('green', 'whole') : terminal.paint(['bold', 'red'], `${places}: ${advice}`),
  )
}
