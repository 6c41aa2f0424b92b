/**
 * The only module that writes to the standard streams: results to stdout; progress, summaries and errors to stderr.
 * Colours need a terminal, and respect NO_COLOR. Output that cannot be written never ends the process, so a command
 * finishes its work after a reader such as `head` has left. Only `write` fails then, which ends a stream of records.
 * Records and names are untrusted, so control characters are escaped on a terminal; files and pipes get them unchanged.
 */

import { styleText } from 'node:util'
import { escapeLineSeparators } from '@millrace/broker/text'
import { makeNonBlocking } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { OutputClosed } from './cli-error.ts'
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
  /**
   * Writes uncoloured output to stdout, for commands that have no purpose without a reader. Resolves when it is written.
   * @throws OutputClosed
   */
  write(chunk: string | Uint8Array): Promise<void>
  /** Text for stdout, coloured where stdout shows colours. */
  paint(style: Style | readonly Style[], text: string): string
  /** Replaces the last line of an interactive stdout; '' removes it. Does nothing elsewhere. */
  live(line: string): void
  /** Resolves when everything written has left the process. */
  flush(): Promise<void>
  /** Whether a write to stdout or stderr has failed. */
  hasFailed?(): boolean
  /** From now on, output that cannot be written neither changes the exit code nor delays the exit. For servers. */
  ignoreWriteErrors?(): void
}

/** How long a server waits at its exit for a pipe that is not read. */
const FLUSH_MS_MAX = 1_000

/**
 * Creates this process's terminal. Call it only once: it handles the streams' error events. It sets `process.exitCode`
 * if output is lost for another reason than a reader that has left.
 */
export function processTerminal(): Terminal {
  let hasFailed = false
  let isIgnoring = false
  const failed = (error: NodeJS.ErrnoException): void => {
    hasFailed = true
    if (isIgnoring || error.code === 'EPIPE' || process.exitCode === EXIT.failed) return
    // A write can fail, for example, if the output goes to a file on a full disk.
    process.exitCode = EXIT.failed
    process.stderr.write(`millrace: cannot write the output: ${error.message}\n`)
  }
  for (const stream of [process.stdout, process.stderr]) stream.on('error', failed)
  const terminal = streamTerminal(process.stdout, process.stderr)
  const { note, flush } = terminal
  terminal.hasFailed = () => hasFailed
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
      const shown = stdout.isTTY === true ? withoutControls(Buffer.from(chunk).toString()) : chunk
      return new Promise((resolve, reject) => {
        stdout.write(shown, error => (error ? reject(new OutputClosed()) : resolve()))
      })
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
