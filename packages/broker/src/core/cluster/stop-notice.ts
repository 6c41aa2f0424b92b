/**
 * Records that this node is about to stop (`millrace cluster may-stop --wait`). The notice expires unless renewed, so
 * that a killed command or a stop that never happens does not block other nodes.
 */
import { StopStage } from '@millrace/proto'
import { performance } from '@millrace/record/real-timers'
import type { Logger } from 'pino'

/**
 * How long a node announces that it is waiting until it may stop (WAITING). The CLI renews that after each poll of all
 * nodes.
 */
const WAITING_MS = 20_000
/**
 * How long a node announces that it is about to stop (LEAVING). Covers the time from the CLI's exit until the node has
 * stopped.
 */
const LEAVING_MS = 60_000
const LOG_AGAIN_MS = 10_000

export class StopNotice {
  readonly #log: Pick<Logger, 'info'>
  readonly #nowMs: () => number
  #stage: StopStage = StopStage.UNSPECIFIED
  #untilMs = 0
  #logAgainMs = 0

  constructor(log: Pick<Logger, 'info'>, nowMs: () => number = () => performance.now()) {
    this.#log = log
    this.#nowMs = nowMs
  }

  get stage(): StopStage {
    return this.#nowMs() < this.#untilMs ? this.#stage : StopStage.UNSPECIFIED
  }

  /** @param reason why the node may not stop yet, for the log */
  announce(stage: StopStage, reason: string): void {
    const nowMs = this.#nowMs()
    this.#stage = stage
    this.#untilMs = nowMs + (stage === StopStage.LEAVING ? LEAVING_MS : WAITING_MS)
    if (stage !== StopStage.WAITING || nowMs < this.#logAgainMs) return
    this.#logAgainMs = nowMs + LOG_AGAIN_MS
    this.#log.info({ reason }, 'the node waits until it may stop')
  }
}
