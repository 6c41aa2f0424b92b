/**
 * The only module that writes to the standard streams: results to stdout; progress, summaries and errors to stderr.
 * Colours need a terminal, and respect NO_COLOR. If a reader such as `head` closes stdout, the process exits quietly.
 * Records and names are untrusted, so control characters are escaped on a terminal; files and pipes get them unchanged.
 */

import { styleText } from 'node:util'
import { escapeLineSeparators } from '@millrace/broker/text'
import { makeNonBlocking } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { EXIT } from './exit-code.ts'
import { withoutControls, withoutControlsButStyles } from './printable.ts'

type Style = 'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'cyan'

export interface Terminal {
  /** Whether stdout is a terminal, where commands follow by default and show live status lines. */
  readonly interactive: boolean
  /** Columns of stdout; 100 where it is not a terminal. */
  readonly columns: number
  /** Prints one line of the result to stdout. Unicode's line separators are escaped as in JSON, also in a pipe. */
  print(line: string): void
  /** Prints one line for the user to stderr. */
  note(line: string): void
  /** Writes uncoloured output to stdout. Resolves when the stream can accept more. */
  write(chunk: string | Uint8Array): Promise<void>
  /** Text for stdout, coloured where stdout shows colours. */
  paint(style: Style | readonly Style[], text: string): string
  /** Replaces the last line of an interactive stdout; '' removes it. Does nothing elsewhere. */
  live(line: string): void
  /** Resolves when everything written has left the process. */
  flush(): Promise<void>
  /** From now on, output that cannot be written is lost, and neither ends the process nor delays its exit. For servers. */
  ignoreWriteErrors?(): void
}

/** How long a server waits at its exit for a pipe that is not read. */
const FLUSH_MS_MAX = 1_000

/**
 * Creates this process's terminal. Call it only once: it handles the streams' error events.
 *
 * @param beforeExit cleanup to await before a write error ends the process
 */
export function processTerminal(beforeExit: () => Promise<unknown> = async () => {}): Terminal {
  let hasFailed = false
  let isIgnoring = false
  const end = (error: NodeJS.ErrnoException): void => {
    if (hasFailed || isIgnoring) return
    hasFailed = true
    const isClosed = error.code === 'EPIPE'
    // A write can fail, for example, if the output goes to a file on a full disk.
    if (!isClosed) process.stderr.write(`millrace: cannot write the output: ${error.message}\n`)
    void beforeExit().finally(() => process.exit(isClosed ? EXIT.done : EXIT.failed))
  }
  for (const stream of [process.stdout, process.stderr]) stream.on('error', end)
  const terminal = streamTerminal(process.stdout, process.stderr)
  const { write, note, flush } = terminal
  terminal.ignoreWriteErrors = () => {
    isIgnoring = true
    terminal.note = line => {
      makeNonBlocking(process.stderr)
      note(line)
    }
    terminal.flush = () => {
      for (const stream of [process.stdout, process.stderr]) makeNonBlocking(stream)
      return Promise.race([flush(), sleep(FLUSH_MS_MAX)])
    }
  }
  // After a write error, writes never resolve: otherwise `consume` would acknowledge unprinted records.
  terminal.write = chunk => (hasFailed ? new Promise(() => {}) : write(chunk))
  return terminal
}

/** A terminal over any two streams; tests pass their own. */
export function streamTerminal(stdout: NodeJS.WriteStream, stderr: NodeJS.WritableStream): Terminal {
  let liveLine = ''
  const erase = (): string => (liveLine === '' ? '' : '\r\x1b[2K')
  const shownOn = (stream: NodeJS.WritableStream, line: string): string =>
    'isTTY' in stream && stream.isTTY === true ? withoutControlsButStyles(line) : line
  return {
    interactive: stdout.isTTY === true,
    get columns() {
      // A terminal that does not know its width says 0.
      return stdout.columns || 100
    },
    print(line) {
      stdout.write(`${erase()}${escapeLineSeparators(shownOn(stdout, line))}\n${liveLine}`)
    },
    note(line) {
      if (liveLine !== '') stdout.write(erase())
      stderr.write(`${shownOn(stderr, line)}\n`)
      if (liveLine !== '') stdout.write(liveLine)
    },
    write(chunk) {
      if (stdout.write(stdout.isTTY === true ? withoutControls(Buffer.from(chunk).toString()) : chunk))
        return Promise.resolve()
      return new Promise(resolve => stdout.once('drain', () => resolve()))
    },
    paint: (style, text) => styleText([...(typeof style === 'string' ? [style] : style)], text, { stream: stdout }),
    live(line) {
      if (stdout.isTTY !== true) return
      const shown = shownOn(stdout, line)
      stdout.write(`${erase()}${shown}`)
      liveLine = shown
    },
    async flush() {
      await Promise.all([stdout, stderr].map(stream => new Promise<void>(done => stream.write('', () => done()))))
    },
  }
}
