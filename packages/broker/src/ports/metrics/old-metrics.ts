/**
 * Metrics of the first release that do not follow the conventions of Prometheus. Each keeps its name, type and values
 * next to the metric that replaced it, unless `metrics.oldNames` is false.
 */
import type { LogStoreStats } from '@millrace/log-store'

interface OldName {
  readonly name: string
  /** Name of the replacement metric. */
  readonly newName: string
  readonly help: string
}

/** Deprecated disk metrics, all of them gauges. */
export const OLD_DISK_METRICS: readonly (OldName & { readonly read: (stats: LogStoreStats) => number })[] = [
  {
    name: 'millrace_fsyncs',
    newName: 'millrace_fsyncs_total',
    help: 'Durable writes (writes through, and fdatasyncs) completed since the start.',
    read: stats => stats.fsyncs,
  },
  {
    name: 'millrace_fsync_milliseconds_total',
    newName: 'millrace_fsync_seconds_total',
    help: 'Time spent in durable writes since the start.',
    read: stats => stats.fsyncMsTotal,
  },
  {
    name: 'millrace_log_bytes_written',
    newName: 'millrace_log_written_bytes_total',
    help: 'Bytes written to logs since the start.',
    read: stats => stats.bytesWritten,
  },
  {
    name: 'millrace_disk_stuck_milliseconds',
    newName: 'millrace_disk_stuck_seconds',
    help: 'Age of the oldest unfinished disk write.',
    read: stats => stats.stuckMs,
  },
]

export const OLD_MEMORY_METRIC: OldName = {
  name: 'millrace_resident_bytes',
  newName: 'process_resident_memory_bytes',
  help: 'Resident memory of the process.',
}

export const OLD_LOOP_METRIC: OldName = {
  name: 'millrace_loop_saturation',
  newName: 'millrace_loop_busy_ratio',
  help: 'Share of time that the event loop was busy since the last scrape.',
}

export function oldHelp({ newName, help }: OldName): string {
  return `Deprecated, use ${newName}. ${help}`
}
