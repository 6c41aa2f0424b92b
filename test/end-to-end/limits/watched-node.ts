/**
 * One node process with a heap of 512 MB, for tests that send it large calls:
 *
 *     await using node = await startWatchedNode()
 *     const answer = await node.watch('Metadata with 10,000 topics', () => send(…))
 *     process.stdout.write(node.report())
 *     expect(node.faults).toEqual([])
 */
import { connect } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { sleep } from '@millrace/record/real-timers'
import { vi } from 'vitest'
import { type ClusterOptions, startCluster, type TestCluster, temporaryFolder } from '../base/testkit.ts'
import type { Turns } from './turn-meter.ts'

const HEAP_MB = 512
/** A call that takes so much processor time is large, also on a slow machine. */
const LARGE_CALL_MS = 800
/** So much processor time leaves room for an answer of /livez. */
const ANSWERED_CALL_MS = 400
const LIVEZ_PAUSE_MS = 50

export interface WatchedCall extends Turns {
  readonly name: string
  /** Answers of /livez that were asked for after the call began, and came before its answer. */
  readonly livezAnswers: number
  readonly isLarge: boolean
}

export class WatchedNode implements AsyncDisposable {
  /** A single-node cluster. `cluster.kafka[0]` is its address for Kafka clients. */
  readonly cluster: TestCluster
  readonly calls: WatchedCall[] = []
  readonly #meter: string
  readonly #folder: Disposable

  constructor(cluster: TestCluster, meter: string, folder: Disposable) {
    this.cluster = cluster
    this.#meter = meter
    this.#folder = folder
  }

  /**
   * Makes a call, and asks /livez meanwhile. One at a time; `send` may make several calls at once.
   *
   * @param send resolves with the answer, which may be a refusal
   * @param isLarge that it is much work on every machine. Default: its processor time decides
   * @throws Error naming the call if the node has ended, or if `send` rejects
   */
  async watch<T>(name: string, send: () => Promise<T>, isLarge: boolean = false): Promise<T> {
    const answered = new AbortController()
    try {
      await this.#turns()
      const [answer, livezAnswers] = await Promise.all([
        send().finally(() => answered.abort()),
        this.#askLivez(answered.signal),
      ])
      const turns = await this.#turns()
      this.calls.push({ name, livezAnswers, ...turns, isLarge: isLarge || turns.busyMs > LARGE_CALL_MS })
      return answer
    } catch (error) {
      const node = this.cluster.nodes[0]!
      await Promise.race([node.exited, sleep(1_000)])
      throw new Error(`${name}: ${node.running ? 'no answer' : await node.describeEnd()}`, { cause: error })
    }
  }

  /**
   * The large calls during which the node stood still, one line each. /livez also answers while a request is on its way, so
   * the share of the longest turn counts as well. Its length is only reported: that depends on the machine.
   */
  get faults(): readonly string[] {
    const stoodStill = ({ isLarge, longestTurnMs, busyMs, livezAnswers }: WatchedCall): boolean =>
      (livezAnswers === 0 && (isLarge || busyMs > ANSWERED_CALL_MS)) || (isLarge && longestTurnMs > busyMs / 2)
    return this.calls.filter(stoodStill).map(described)
  }

  /** The calls with the longest turns. */
  report(count: number = 5): string {
    const longest = this.calls.toSorted((a, b) => b.longestTurnMs - a.longestTurnMs).slice(0, count)
    const lines = [`The longest turns of ${this.calls.length} calls, in processor time:`, ...longest.map(described)]
    return `${lines.join('\n')}\n`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]()
    this.#folder[Symbol.dispose]()
  }

  async #turns(): Promise<Turns> {
    return (await json(connect(this.#meter))) as Turns
  }

  async #askLivez(answered: AbortSignal): Promise<number> {
    for (let answers = 0; ; answers++) {
      const { status } = await this.cluster.fetch('/livez')
      if (status !== 200) throw new Error(`/livez answered with ${status}`)
      if (answered.aborted) return answers
      await sleep(LIVEZ_PAUSE_MS, answered)
      if (answered.aborted) return answers + 1
    }
  }
}

function described({ name, longestTurnMs, busyMs, livezAnswers }: WatchedCall): string {
  return `${name}: a turn of ${Math.round(longestTurnMs)} ms, ${Math.round(busyMs)} ms in all, ${livezAnswers} answers of /livez`
}

/** @param options default: with the port for Kafka clients, without TLS and authentication */
export async function startWatchedNode(options: Omit<ClusterOptions, 'nodes'> = {}): Promise<WatchedNode> {
  const folder = temporaryFolder('turns')
  const meter = join(folder.path, 'meter')
  // Nodes get the variables of this process.
  vi.stubEnv('NODE_OPTIONS', `--max-old-space-size=${HEAP_MB} --import=${new URL('turn-meter.ts', import.meta.url)}`)
  vi.stubEnv('TURN_METER', meter)
  try {
    return new WatchedNode(await startCluster({ kafka: true, secure: false, ...options, nodes: 1 }), meter, folder)
  } catch (error) {
    folder[Symbol.dispose]()
    throw error
  } finally {
    vi.unstubAllEnvs()
  }
}
