/**
 * Detects whether this process was started with nohup(1). Node.js resets all signal dispositions at startup, so an
 * ignored SIGHUP must be inferred from nohup's other effects.
 */
import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { isatty } from 'node:tty'

export interface StartTraces {
  /** The variable `_`: the program that the shell started. nohup does not change it. */
  readonly startedAs: string | undefined
  /** Whether any standard stream is a terminal. nohup redirects all such streams. */
  readonly hasTerminal: boolean
  /** Contents of `/proc/self/fdinfo/0` on Linux. GNU nohup replaces a terminal stdin with a write-only descriptor. */
  readonly stdinInfo: string
  /** Contents of the parent's `/proc/PID/status` on Linux. Commands inherit the signals that their shell ignores. */
  readonly parentStatus: string
}

const WRITE_ONLY = 1
const ACCESS_MODE = 3
const SIGHUP_BIT = 1n

export function ignoresHangUp(traces: StartTraces = startTraces()): boolean {
  const { startedAs, hasTerminal, stdinInfo, parentStatus } = traces
  if (hasTerminal) return false
  const flags = Number.parseInt(/^flags:\s*([0-7]+)/m.exec(stdinInfo)?.[1] ?? '0', 8)
  const ignoredByParent = BigInt(`0x${/^SigIgn:\s*([0-9a-f]+)/m.exec(parentStatus)?.[1] ?? '0'}`)
  return (
    basename(startedAs ?? '') === 'nohup' ||
    (flags & ACCESS_MODE) === WRITE_ONLY ||
    (ignoredByParent & SIGHUP_BIT) !== 0n
  )
}

/** Ignores SIGHUP if the process was started with it ignored. */
export function respectNohup(): void {
  if (ignoresHangUp()) process.on('SIGHUP', () => undefined)
}

function startTraces(): StartTraces {
  return {
    startedAs: process.env._,
    hasTerminal: [0, 1, 2].some(fd => isatty(fd)),
    stdinInfo: textOf('/proc/self/fdinfo/0'),
    parentStatus: textOf(`/proc/${process.ppid}/status`),
  }
}

/** Returns an empty string if the file cannot be read. */
function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}
