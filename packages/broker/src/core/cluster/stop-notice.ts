/**
 * Whether somebody has announced that this node is going to stop (`millrace cluster may-stop --wait`). A notice ends unless
 * it is renewed, so that a command that was killed, or a stop that never came, does not hold up other nodes.
 */
import { StopStage } from '@millrace/proto'
import { performance } from '@millrace/record/real-timers'
import type { Logger } from 'pino'

/** The command renews it each time that it has asked all nodes. */
const WAITING_MS = 20_000
/** From the end of the command until the node has stopped. */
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

  /** @param reason what the node waits for */
  announce(stage: StopStage, reason: string): void {
    const nowMs = this.#nowMs()
    this.#stage = stage
    this.#untilMs = nowMs + (stage === StopStage.LEAVING ? LEAVING_MS : WAITING_MS)
    if (stage !== StopStage.WAITING || nowMs < this.#logAgainMs) return
    this.#logAgainMs = nowMs + LOG_AGAIN_MS
    this.#log.info({ reason }, 'the node waits until it may stop')
  }
}
