/**
 * Runs the handler command of `millrace consume` for one record. The command has its own process group, so that Ctrl-C
 * does not reach it and it can finish.
 */
import { isUtf8 } from 'node:buffer'
import { type ChildProcess, type ChildProcessByStdio, spawn } from 'node:child_process'
import type { Readable, Writable } from 'node:stream'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import { formatBytes } from '../terminal/quantities.ts'

interface CommandRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly keyBytes: Uint8Array | null
}

interface CommandDelivery {
  readonly attempt: number
  readonly fence: number
  readonly signal: AbortSignal
}

type CommandProcess = ChildProcessByStdio<Writable, Readable | null, Readable>

/** The handler command exited with an error, timed out, or printed invalid output. */
export class CommandFailed extends Error {}

/** Time from SIGTERM to SIGKILL for a command that has timed out. */
const KILL_MS = 5_000
/** Maximum length of the stderr excerpt that becomes the failure reason. */
const REASON_CHARACTERS_MAX = 200

const running = new Set<ChildProcess>()
/** Running per-record child processes that have exceeded their time or output limit. */
const overdue = new Set<ChildProcess>()
// A forced exit, such as by a second Ctrl-C, also terminates the running commands.
process.on('exit', () => {
  for (const child of running) endGroup(child)
})

/** Waits for all timed-out commands to exit, which `worker.stop()` does not do. */
export async function overdueCommandsEnded(): Promise<void> {
  await Promise.all([...overdue].map(child => new Promise(resolve => child.once('close', resolve))))
}

/**
 * Runs the command for one record, and resolves if it exits with code 0.
 *
 * When the signal aborts, the command gets SIGTERM. After a timeout, SIGKILL follows.
 *
 * @param input written to the command's stdin
 * @param outputBytesMax captures and returns stdout up to this size; more output kills the command. By default stdout
 * is inherited
 * @throws CommandFailed with the last stderr line, or if the environment is too large; a system error if the command
 * cannot start
 */
export async function runForRecord(
  [program = '', ...args]: readonly string[],
  input: string | Uint8Array,
  { topic, partition, offset, keyBytes }: CommandRecord,
  { attempt, fence, signal }: CommandDelivery,
  outputBytesMax?: number,
): Promise<readonly Buffer[]> {
  const child = started(program, args, outputBytesMax === undefined ? 'inherit' : 'pipe', {
    ...process.env,
    ...keyVariables(keyBytes),
    MILLRACE_TOPIC: topic,
    MILLRACE_PARTITION: String(partition),
    MILLRACE_OFFSET: String(offset),
    MILLRACE_ATTEMPT: String(attempt),
    MILLRACE_FENCE: String(fence),
  })
  running.add(child)
  let kill: ReturnType<typeof setTimeout> | undefined
  const terminate = (): void => {
    if (overdue.has(child)) return
    endGroup(child)
    overdue.add(child)
    child.once('close', () => overdue.delete(child))
    // SIGKILL is safe here: the timer fires only while the command's output is open, so its process group id is not
    // reused.
    if (hasProcessGroups()) kill = setTimeout(() => signalGroup(child, 'SIGKILL'), KILL_MS)
  }
  // An abort means that the handler has timed out, or that this worker has lost the record.
  const end = (): void => (isTimeLimit(signal) ? terminate() : endGroup(child))
  signal.addEventListener('abort', end, { once: true })
  if (signal.aborted) end()
  const output: Buffer[] = []
  let remainingBytes = outputBytesMax ?? 0
  child.stdout?.on('data', (chunk: Buffer) => {
    remainingBytes -= chunk.length
    if (remainingBytes >= 0) output.push(chunk)
    else terminate()
  })
  let stderrTail = ''
  child.stderr.on('data', (chunk: Buffer) => {
    process.stderr.write(chunk)
    stderrTail = (stderrTail + chunk.toString()).slice(-2 * REASON_CHARACTERS_MAX)
  })
  // Ignore EPIPE: the command may exit without reading all of its stdin.
  child.stdin.on('error', () => undefined)
  child.stdin.end(input)
  try {
    await new Promise<void>((resolve, reject) => {
      child.once('error', reject)
      child.once('close', (code, name) => {
        if (remainingBytes < 0)
          reject(new CommandFailed(`${program} printed more than ${formatBytes(outputBytesMax!)}`))
        else if (isTimeLimit(signal)) reject(new CommandFailed(signal.reason.message))
        else if (code === 0) resolve()
        else if (signal.aborted) reject(new CommandFailed('the record was taken back'))
        else reject(new CommandFailed(reasonOf(stderrTail, program, name === null ? `exit code ${code}` : name)))
      })
    })
    return output
  } finally {
    running.delete(child)
    clearTimeout(kill)
    signal.removeEventListener('abort', end)
  }
}

function isTimeLimit({ aborted, reason }: AbortSignal): boolean {
  return aborted && reason instanceof DOMException && reason.name === 'TimeoutError'
}

function endGroup(child: ChildProcess): void {
  // After the exit, the process id may belong to another process.
  if (child.exitCode === null && child.signalCode === null) signalGroup(child, 'SIGTERM')
}

/** Windows cannot signal a process group, and a detached process there loses its console. */
function hasProcessGroups(): boolean {
  return process.platform !== 'win32'
}

function signalGroup({ pid }: ChildProcess, signal: 'SIGTERM' | 'SIGKILL'): void {
  if (pid === undefined) return
  try {
    process.kill(hasProcessGroups() ? -pid : pid, signal)
  } catch (error) {
    // ESRCH means that the process has just exited.
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

function started(
  program: string,
  args: readonly string[],
  stdout: 'inherit' | 'pipe',
  env: NodeJS.ProcessEnv,
): CommandProcess {
  try {
    return spawn(program, args, {
      stdio: ['pipe', stdout, 'pipe'],
      detached: hasProcessGroups(),
      env,
    }) as CommandProcess
  } catch (error) {
    const isTooLarge = error instanceof Error && 'code' in error && error.code === 'E2BIG'
    throw isTooLarge ? new CommandFailed(`${program} cannot start: its variables are too large`) : error
  }
}

/** Passes a record key in environment variables. Keys with NUL bytes or invalid UTF-8 are base64-encoded. */
function keyVariables(key: Uint8Array | null): NodeJS.ProcessEnv {
  if (key === null) return { MILLRACE_KEY: undefined, MILLRACE_KEY_ENCODING: undefined }
  const isText = isUtf8(key) && !key.includes(0)
  return {
    MILLRACE_KEY: Buffer.from(key).toString(isText ? 'utf8' : 'base64'),
    MILLRACE_KEY_ENCODING: isText ? undefined : 'base64',
  }
}

function reasonOf(stderrTail: string, program: string, end: string): string {
  const lastLine = stderrTail.trim().split('\n').at(-1)?.trim() ?? ''
  return `${program} ended with ${end}${lastLine === '' ? '' : `: ${lastLine.slice(-REASON_CHARACTERS_MAX)}`}`
}
