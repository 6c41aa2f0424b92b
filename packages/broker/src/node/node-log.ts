/** The structured log of a node: pino, on stdout by default. */
import type { NodeEvent } from '@millrace/raft-node'
import pino, { type DestinationStream, type Logger } from 'pino'
import type { LogLevel } from '../base/config/node-config.ts'
import { shortened } from '../base/support/shortened.ts'

/** Of a `reason`, and of the message of an `err`. Errors may repeat what a caller has sent. */
const REASON_BYTES_MAX = 768
const STACK_BYTES_MAX = 4_096

/**
 * @param node added to every line
 * @param destination default: stdout
 */
export function nodeLog(level: LogLevel, node: number, destination?: DestinationStream): Logger {
  return pino({ level, base: { node }, timestamp: pino.stdTimeFunctions.isoTime, serializers }, destination)
}

const serializers = {
  reason: (reason: unknown): unknown => (typeof reason === 'string' ? shortened(reason, REASON_BYTES_MAX) : reason),
  err: (error: unknown): unknown => {
    if (!(error instanceof Error)) return error
    const { message, stack, ...rest } = pino.stdSerializers.err(error)
    return { ...rest, message: shortened(message, REASON_BYTES_MAX), stack: shortened(stack, STACK_BYTES_MAX) }
  },
}

/**
 * Logs Raft's events. In a line, `node` is the node that writes it, and `peer` the node that the event is about. A
 * group that repeats a message is logged at level `debug`: a new leader reports that it leads, and then that it accepts
 * proposals.
 */
export function raftLog(log: Logger): (event: NodeEvent) => void {
  /** Per group of this node. */
  const lastMessages = new Map<number, string>()
  return ({ level, message, group, details: { node: peer, ...details } = {} }) => {
    const repeated = group !== undefined && lastMessages.get(group) === message
    if (group !== undefined) lastMessages.set(group, message)
    log[repeated ? 'debug' : level](
      { ...(group !== undefined && { group }), ...(peer !== undefined && { peer }), ...details },
      message,
    )
  }
}
