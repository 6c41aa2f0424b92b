/**
 * The part of the runner that a worker's program imports. Workers are restarted often, so this module must not load
 * the rest of the testkit.
 */
import { openSync, writeSync } from 'node:fs'
import { flushCompileCache } from 'node:module'
import { type Client, type ConnectOptions, connect } from '@millrace/client'

/** The only argument of a worker's program, as JSON. */
export interface WorkerArgument<Settings> {
  /** Unique in its pool. */
  readonly name: string
  readonly eventFile: string
  readonly settings: Settings
}

/** The message with which a worker tells its pool that it is ready. */
export const READY = 'ready'

export interface RunOfWorker<Settings, Event> extends Pick<WorkerArgument<Settings>, 'name' | 'settings'> {
  /** Creates a client of the run's cluster. */
  connect(options?: ConnectOptions): Client
  /** Writes an event synchronously, so that it survives a SIGKILL of this process. */
  record(event: Event): void
  reportReady(): void
}

/** Attaches this process to the run that has started it. The process exits when that run's process ends. */
export function joinRun<Settings, Event = never>(): RunOfWorker<Settings, Event> {
  if (!process.connected) process.exit(1)
  process.once('disconnect', () => process.exit(1))
  const { name, eventFile, settings } = JSON.parse(process.argv[2] ?? '') as WorkerArgument<Settings>
  const { MILLRACE_URL = '', MILLRACE_TOKEN } = process.env
  const file = openSync(eventFile, 'a')
  // Node writes the cache at exit, which a killed process never reaches.
  flushCompileCache()
  return {
    name,
    settings,
    connect: options => connect(MILLRACE_URL.split(','), { token: () => MILLRACE_TOKEN, ...options }),
    record: event => void writeSync(file, `${JSON.stringify(event)}\n`),
    reportReady: () => void process.send!(READY),
  }
}

/**
 * Milliseconds of a monotonic clock that all processes of this machine share. `performance.timeOrigin` is no substitute:
 * it differs between processes by adjustments of the wall clock, and by scheduling delays while a process reads it.
 */
export function machineMs(): number {
  return Number(process.hrtime.bigint()) / 1_000_000
}
