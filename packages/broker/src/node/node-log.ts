/** The structured log of a node: pino, on stdout by default. */
import type { NodeEvent } from '@millrace/raft-node'
import pino, { type DestinationStream, type Logger } from 'pino'
import type { LogLevel } from '../base/config/node-config.ts'
import { shortened } from '../base/support/shortened.ts'

/** Size limit of logged error texts, which may echo caller input. */
const REASON_BYTES_MAX = 768
const STACK_BYTES_MAX = 4_096

/**
 * Creates a node's logger.
 * @param node the node id, added to every line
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
 * Logs Raft events. `node` is the node that writes the line, and `peer` the node that the event concerns. A Raft
 * group's repeated message is demoted to `debug`: a new leader reports its leadership on election and again once it
 * accepts proposals.
 */
export function raftLog(log: Logger): (event: NodeEvent) => void {
  /** The last logged message of each Raft group. */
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
