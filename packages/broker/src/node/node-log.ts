/** The structured log of a node: pino, on stdout by default. */
import { writeSync } from 'node:fs'
import type { NodeEvent } from '@millrace/raft-node'
import { makeNonBlocking } from '@millrace/record'
import pino, { type DestinationStream, type Logger } from 'pino'
import type { LogLevel } from '../base/config/node-config.ts'
import { shortened } from '../base/support/shortened.ts'
import { escapeLineSeparators } from '../base/text/line-separators.ts'
import { LogOutput } from './log-output.ts'

/** Size limit of logged error texts, which may echo caller input. */
const REASON_BYTES_MAX = 768
const STACK_BYTES_MAX = 4_096

/**
 * Creates a node's logger.
 * @param node the node id, added to every line
 * @param destination default: stdout
 */
export function nodeLog(level: LogLevel, node: number, destination?: DestinationStream): Logger {
  const output = destination ?? standardOutput()
  const hooks = { streamWrite: escapeLineSeparators }
  const log = pino({ level, base: { node }, timestamp: pino.stdTimeFunctions.isoTime, serializers, hooks }, output)
  if (output instanceof LogOutput)
    output.onResumed = lines => log.warn({ lines }, 'log lines were dropped, because the output did not accept them')
  return log
}

/** All nodes of a process share it. */
let stdout: LogOutput | undefined

function standardOutput(): LogOutput {
  if (stdout !== undefined) return stdout
  // In a worker thread, `process.stdout` has no descriptor.
  const { fd = 1 } = process.stdout
  const output = new LogOutput(bytes => {
    makeNonBlocking(process.stdout)
    return writeSync(fd, bytes)
  })
  process.once('exit', () => output.flushAtExit())
  stdout = output
  return output
}

/** The number of lines that this process could not write to stdout. */
export function droppedLogLines(): number {
  return stdout?.dropped ?? 0
}

const serializers = {
  reason: (reason: unknown): unknown => (typeof reason === 'string' ? shortened(reason, REASON_BYTES_MAX) : reason),
  err: (error: unknown): unknown => {
    if (!(error instanceof Error)) return error
    const { message, stack, ...rest } = pino.stdSerializers.err(error)
    return { ...rest, message: shortened(message, REASON_BYTES_MAX), stack: shortened(stack, STACK_BYTES_MAX) }
  },
}

/** The texts with which the system, the log store and the state store report a lack of disk space. */
const NO_SPACE = /no space left|disk is full|disk quota/i
const NO_SPACE_PAUSE_MS = 60_000

/**
 * Logs Raft events. `node` is the node that writes the line, and `peer` the node that the event concerns. A Raft
 * group's repeated message is demoted to `debug`: a new leader reports its leadership on election and again once it
 * accepts proposals. So are failures for lack of space, but for one a minute of each level, because a full disk fails
 * all Raft groups alike.
 */
export function raftLog(log: Logger): (event: NodeEvent) => void {
  /** The last logged message of each Raft group. */
  const lastMessages = new Map<number, string>()
  const pausedUntilMs = new Map<NodeEvent['level'], number>()
  const isPaused = (level: NodeEvent['level']): boolean => {
    const nowMs = performance.now()
    if (nowMs < (pausedUntilMs.get(level) ?? 0)) return true
    pausedUntilMs.set(level, nowMs + NO_SPACE_PAUSE_MS)
    return false
  }
  return ({ level, message, group, details: { node: peer, ...details } = {} }) => {
    const repeated = group !== undefined && lastMessages.get(group) === message
    if (group !== undefined) lastMessages.set(group, message)
    log[repeated || (NO_SPACE.test(message) && isPaused(level)) ? 'debug' : level](
      { ...(group !== undefined && { group }), ...(peer !== undefined && { peer }), ...details },
      message,
    )
  }
}
