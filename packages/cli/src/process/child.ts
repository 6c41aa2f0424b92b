/**
 * A child process that exits with its parent (see lifeline.ts). It has its own process group, so that Ctrl-C reaches
 * only the parent. It is never signalled after its exit was seen, since the process id may be reused.
 */

import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process'
import { closeSync, fstatSync, openSync, readSync, renameSync, statSync } from 'node:fs'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import type { EntryPoint } from './entry-point.ts'

/** A log file above this size is rotated to `.1` before a child starts. */
const LOG_BYTES_MAX = 16 * 2 ** 20

export interface ChildOptions {
  readonly entry: EntryPoint
  /** File to which the child's stdout and stderr are appended. By default the child inherits both streams. */
  readonly logFile?: string
  readonly cwd?: string
  readonly env?: NodeJS.ProcessEnv
  /** Receives the child's IPC messages. The IPC channel is only created if this is set. */
  readonly onMessage?: (message: unknown) => void
}

export interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

export class Child {
  readonly pid: number
  /** Settles when the process has ended, however it did. */
  readonly exited: Promise<Exit>
  /** Path of the child process's log file, or empty if it has none. */
  readonly logFile: string
  private readonly process: ChildProcess
  private exit: Exit | undefined
  /** Byte offset of this process's output in the log file. */
  private readonly logStart: number

  constructor(process: ChildProcess, logFile: string, logStart: number) {
    this.process = process
    this.pid = process.pid ?? 0
    this.logFile = logFile
    this.logStart = logStart
    this.exited = new Promise(resolve =>
      process.once('exit', (code, signal) => {
        this.exit = { code, signal }
        resolve(this.exit)
      }),
    )
  }

  get running(): boolean {
    return this.exit === undefined
  }

  /** Sends a signal; false when the process has ended already. */
  kill(signal: NodeJS.Signals): boolean {
    return this.exit === undefined && this.process.kill(signal)
  }

  /** Sends a message over the IPC channel. */
  send(message: object): void {
    if (this.exit === undefined && this.process.connected) this.process.send(message, ignoreClosedChannel)
  }

  /** Sends SIGTERM, and SIGKILL after `graceMs`. Resolves when the process has exited. */
  async stop(graceMs: number): Promise<Exit> {
    this.kill('SIGTERM')
    const timer = setTimeout(() => this.kill('SIGKILL'), graceMs)
    try {
      return await this.exited
    } finally {
      clearTimeout(timer)
    }
  }

  /** Returns the child's last plain-text output line, ignoring JSON log lines. */
  lastOutputLine(): string {
    const lines = readFrom(this.logFile, this.logStart).split('\n')
    return lines.findLast(line => line.trim() !== '' && !line.startsWith('{'))?.trim() ?? ''
  }
}

// A send fails only if the child has exited, which `exited` reports.
function ignoreClosedChannel(): void {}

/** Starts a child; rejects when the program cannot be run at all. */
export async function startChild(options: ChildOptions): Promise<Child> {
  const { entry, logFile = '', cwd, env = process.env, onMessage } = options
  const log = logFile === '' ? undefined : openLog(logFile)
  try {
    const output = log ?? 'inherit'
    const stdio: StdioOptions = ['ignore', output, output, 'pipe']
    if (onMessage !== undefined) stdio.push('ipc')
    const child = spawn(entry.file, [...entry.args], { cwd, stdio, detached: true, windowsHide: true, env })
    // This pipe only lets the child detect its parent's death. An error on it means that the child exited, which
    // `exited` reports.
    child.stdio[3]?.on('error', () => undefined)
    if (onMessage !== undefined) child.on('message', onMessage)
    const started = new Child(child, logFile, log === undefined ? 0 : fstatSync(log).size)
    await new Promise<void>((resolve, reject) => child.once('spawn', resolve).once('error', reject))
    return started
  } finally {
    if (log !== undefined) closeSync(log)
  }
}

function openLog(file: string): number {
  const size = statSync(file, { throwIfNoEntry: false })?.size ?? 0
  if (size > LOG_BYTES_MAX) renameSync(file, `${file}.1`)
  return openSync(file, 'a')
}

function readFrom(file: string, start: number): string {
  const fd = openSync(file, 'r')
  try {
    const length = Math.min(Math.max(0, fstatSync(fd).size - start), 65_536)
    const buffer = Buffer.alloc(length)
    const read = readSync(fd, buffer, 0, length, fstatSync(fd).size - length)
    return buffer.toString('utf8', 0, read)
  } finally {
    closeSync(fd)
  }
}

/** Formats an exit status, such as `exit code 1` or `SIGKILL`. */
export function describeExit(exit: Exit): string {
  return exit.signal ?? `exit code ${exit.code ?? 'unknown'}`
}
