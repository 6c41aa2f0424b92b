/**
 * Runs a command for one record. It has a process group of its own: a terminal sends Ctrl-C to all processes of the group
 * in the foreground, and a command that runs is to be finished.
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

/** The command ran and did not end with exit code 0, or too late, or its output is of no use. */
export class CommandFailed extends Error {}

/** How long a command that has reached its time limit may go on after SIGTERM. */
const KILL_MS = 5_000
/** Of what the command says about its failure. */
const REASON_CHARACTERS_MAX = 200

const running = new Set<ChildProcess>()
/** Those of them that have reached their time limit, or that of their output. */
const overdue = new Set<ChildProcess>()
// Whoever ends this process at once, as a second Ctrl-C does, means the commands as well.
process.on('exit', () => {
  for (const child of running) endGroup(child)
})

/** Resolves when no command runs on after its time limit. A worker that is stopped does not wait for them. */
export async function overdueCommandsEnded(): Promise<void> {
  await Promise.all([...overdue].map(child => new Promise(resolve => child.once('close', resolve))))
}

/**
 * Resolves when the command has ended with exit code 0.
 *
 * When the signal fires, the command gets SIGTERM, and SIGKILL after a while if its time limit was the reason.
 *
 * @param input for its stdin
 * @param outputBytesMax its stdout is kept and returned; with more than this it is ended like one that is too late, and has
 *   failed. Default: its stdout is that of this process
 * @throws CommandFailed with the last line that it wrote to stderr, or if the record does not fit into variables; the system's error when it cannot be started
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
  const endFirmly = (): void => {
    if (overdue.has(child)) return
    endGroup(child)
    overdue.add(child)
    child.once('close', () => overdue.delete(child))
    // Its output is open then, so processes of the group are left, and its number is theirs.
    if (hasProcessGroups()) kill = setTimeout(() => signalGroup(child, 'SIGKILL'), KILL_MS)
  }
  // Somebody else has the record now, or will have it.
  const end = (): void => (isTimeLimit(signal) ? endFirmly() : endGroup(child))
  signal.addEventListener('abort', end, { once: true })
  if (signal.aborted) end()
  const output: Buffer[] = []
  let roomBytes = outputBytesMax ?? 0
  child.stdout?.on('data', (chunk: Buffer) => {
    roomBytes -= chunk.length
    if (roomBytes >= 0) output.push(chunk)
    else endFirmly()
  })
  let said = ''
  child.stderr.on('data', (chunk: Buffer) => {
    process.stderr.write(chunk)
    said = (said + chunk.toString()).slice(-2 * REASON_CHARACTERS_MAX)
  })
  // A command may end without having read everything.
  child.stdin.on('error', () => undefined)
  child.stdin.end(input)
  try {
    await new Promise<void>((resolve, reject) => {
      child.once('error', reject)
      child.once('close', (code, name) => {
        if (roomBytes < 0) reject(new CommandFailed(`${program} printed more than ${formatBytes(outputBytesMax!)}`))
        else if (isTimeLimit(signal)) reject(new CommandFailed(signal.reason.message))
        else if (code === 0) resolve()
        else if (signal.aborted) reject(new CommandFailed('the record was taken back'))
        else reject(new CommandFailed(reasonOf(said, program, name === null ? `exit code ${code}` : name)))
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
  // Its number may belong to another process after that.
  if (child.exitCode === null && child.signalCode === null) signalGroup(child, 'SIGTERM')
}

/** Windows cannot signal a group, and a detached process there loses the console. */
function hasProcessGroups(): boolean {
  return process.platform !== 'win32'
}

function signalGroup({ pid }: ChildProcess, signal: 'SIGTERM' | 'SIGKILL'): void {
  if (pid === undefined) return
  try {
    process.kill(hasProcessGroups() ? -pid : pid, signal)
  } catch (error) {
    // It has ended a moment ago.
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

/** A variable holds text without zero bytes. Other keys are in base64, as in JSON. */
function keyVariables(key: Uint8Array | null): NodeJS.ProcessEnv {
  if (key === null) return { MILLRACE_KEY: undefined, MILLRACE_KEY_ENCODING: undefined }
  const isText = isUtf8(key) && !key.includes(0)
  return {
    MILLRACE_KEY: Buffer.from(key).toString(isText ? 'utf8' : 'base64'),
    MILLRACE_KEY_ENCODING: isText ? undefined : 'base64',
  }
}

function reasonOf(said: string, program: string, end: string): string {
  const lastLine = said.trim().split('\n').at(-1)?.trim() ?? ''
  return `${program} ended with ${end}${lastLine === '' ? '' : `: ${lastLine.slice(-REASON_CHARACTERS_MAX)}`}`
}
