/** `millrace cluster may-stop`: whether the partitions keep their majority without a node. */
import { type Command, Option } from 'commander'
import type { StopVerdict } from '../../cluster/stop-decision.ts'
import { StopRequest } from '../../cluster/stop-request.ts'
import { clusterCommand, clusterOf, type JsonFlags, parseNode } from '../../options/common-options.ts'
import { stopSignal } from '../../process/stop-signal.ts'
import { Interrupted } from '../../terminal/cli-error.ts'
import { EXIT, type ExitCode } from '../../terminal/exit-code.ts'
import { parseDuration } from '../../terminal/quantities.ts'
import type { Terminal } from '../../terminal/terminal.ts'

interface MayStopOptions extends JsonFlags {
  /** How long to wait until the node may stop, in milliseconds. */
  readonly wait?: number
}

const NAMES_MAX = 5

/** @param setExitCode called with `failed` when the node may not stop */
export function mayStopCommand(terminal: Terminal, setExitCode: (code: ExitCode) => void): Command {
  return clusterCommand('may-stop', 'check that all partitions keep their majority without a node; exit code 1 if not')
    .argument('<NODE>', 'number of the node', parseNode)
    .addOption(
      new Option('--wait [TIME]', 'announce the stop to other nodes, and wait at most this long until it is safe')
        .argParser(parseDuration)
        .preset('5m'),
    )
    .action(async (node: number, { json = false, wait, ...flags }: MayStopOptions) => {
      const request = new StopRequest(clusterOf(flags), node)
      const verdict = await (wait === undefined ? request.check() : awaited(terminal, request, wait))
      if (json) terminal.print(JSON.stringify({ node, ...verdict }))
      else printVerdict(terminal, node, verdict)
      if (!verdict.mayStop) setExitCode(EXIT.failed)
    })
}

async function awaited(terminal: Terminal, request: StopRequest, waitMs: number): Promise<StopVerdict> {
  using stop = stopSignal()
  let shown = ''
  const waiting = (reason: string): void => {
    if (reason !== shown) terminal.note(`waiting: ${reason}`)
    shown = reason
  }
  const verdict = await request.wait({ waitMs, signal: stop.signal, waiting })
  if (stop.signal.aborted) throw new Interrupted()
  return verdict
}

function printVerdict(terminal: Terminal, node: number, { mayStop, reason, pausing }: StopVerdict): void {
  terminal.print(`node ${node} may ${mayStop ? '' : 'not '}stop: ${reason}`)
  if (pausing.length > 0) terminal.print(terminal.paint('yellow', pausingWarning(pausing)))
}

/** Formats a warning that lists the Raft groups that lose their majority while a node is down. */
export function pausingWarning(pausing: readonly string[]): string {
  const more = pausing.length > NAMES_MAX ? `, and ${pausing.length - NAMES_MAX} more` : ''
  return `with fewer than three replicas, these are unavailable while it is down: ${pausing.slice(0, NAMES_MAX).join(', ')}${more}`
}
