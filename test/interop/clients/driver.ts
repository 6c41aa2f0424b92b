/**
 * A driver is a small program around one client library, with that library's default settings. Its arguments are
 * `CLIENT HOST:PORT COMMAND TOPIC [VALUE…]`:
 *
 * - `append` appends the values, without keys.
 * - `read` prints `OFFSET VALUE` for each record of partition 0. A Kafka client reads up to the value `end`, and prints
 *   `idle` whenever it has got nothing for longer than one fetch waits.
 * - `wait` follows a topic without records, with a deadline.
 *
 * An error of the library is printed as `error CODE`, with the name of a gRPC code or the number of a Kafka error.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

const COMMAND_MS_MAX = 90_000

export class Driver {
  readonly #command: readonly string[]

  /** @param command the program and its arguments up to the address */
  constructor(command: readonly string[]) {
    this.#command = command
  }

  /**
   * Runs a command, and returns the lines of its output other than `idle`.
   *
   * @param onIdle called for each `idle`, with the number of lines so far
   * @throws Error if the driver fails or takes too long
   */
  async run(args: readonly string[], onIdle?: (lines: number) => Promise<void>): Promise<readonly string[]> {
    const [program, ...first] = this.#command
    const child = spawn(program!, [...first, ...args], { stdio: ['ignore', 'pipe', 'pipe'], timeout: COMMAND_MS_MAX })
    let errors = ''
    child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text))
    const lines: string[] = []
    const read = async (): Promise<void> => {
      for await (const line of createInterface({ input: child.stdout })) {
        if (line === 'idle') await onIdle?.(lines.length)
        else lines.push(line)
      }
    }
    try {
      const [[code, signal]] = await Promise.all([once(child, 'close'), read()])
      if (code !== 0)
        throw new Error(`the driver ended with ${code ?? signal} after ${JSON.stringify(lines)}\n${errors}`)
      return lines
    } finally {
      child.kill()
    }
  }
}
