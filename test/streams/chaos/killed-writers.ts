/** Writers with leases that are killed in the middle. A live reader must get each acknowledged value once, and then the end. */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { type Client, json, type MillraceError } from '@millrace/client'

export const LEASED_TOPIC = 'leased'

const PATIENCE_MS = 90_000

export class KilledWriters {
  readonly #client: Client
  readonly #urls: readonly string[]
  readonly #verdicts: Promise<string[]>[] = []

  constructor(client: Client, urls: readonly string[]) {
    this.#client = client
    this.#urls = urls
  }

  /** Starts a writer that lives through `fault` and is then killed, so its lease runs out during the next fault. */
  async during(fault: () => Promise<void>): Promise<void> {
    const name = `writer-${this.#verdicts.length}`
    const child = fork(new URL('leased-writer.ts', import.meta.url), [LEASED_TOPIC, name, ...this.#urls], {
      execArgv: ['--conditions=millrace-source', '--disable-warning=ExperimentalWarning'],
    })
    let acknowledged = 0
    child.on('message', () => acknowledged++)
    const exit = once(child, 'exit')
    const giveUp = new AbortController()
    const verdict = async (): Promise<string[]> => {
      const [{ values, end }, [, signal]] = await Promise.all([this.#read(name, giveUp.signal), exit])
      if (signal !== 'SIGKILL') return [`${name} has failed before it was killed`]
      if (end !== 'STREAM_ABANDONED') return [`the reader of ${name} has ended with ${end}`]
      const isWhole = values.length >= acknowledged && values.every((value, at) => value === at)
      return isWhole ? [] : [`${name} has ${acknowledged} acknowledged values, and its reader ${values.join()}`]
    }
    this.#verdicts.push(verdict())
    try {
      await Promise.race([once(child, 'message'), exit])
      await fault()
    } finally {
      child.kill('SIGKILL')
      setTimeout(() => giveUp.abort(), PATIENCE_MS).unref()
    }
  }

  async violations(): Promise<string[]> {
    return (await Promise.all(this.#verdicts)).flat()
  }

  async #read(name: string, signal: AbortSignal): Promise<{ values: number[]; end: string }> {
    const stream = this.#client.topic(LEASED_TOPIC, { value: json<number>() }).stream(name)
    const values: number[] = []
    try {
      for await (const { value } of stream.read({ live: true, signal })) values.push(value)
      return { values, end: 'an orderly close' }
    } catch (error) {
      return { values, end: (error as MillraceError).code }
    }
  }
}
