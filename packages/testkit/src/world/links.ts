/** The links between hosts, which decide when a packet arrives, and whether. */
import type { RandomStream } from '../simulation/base/random-stream.ts'
import type { Host } from './host.ts'
import type { Scheduler } from './world-process.ts'

interface Outage {
  readonly untilUs: number
  readonly breaks: boolean
}

export interface Passage {
  readonly arrivalUs: number
  /** Whether the packet is lost with its connection, of which both ends hear at `arrivalUs`. */
  readonly breaks: boolean
}

/** Linux sends a lost packet again after 200 ms, and doubles that time for each further loss. */
const STALL_US = { min: 200_000, max: 1_400_000 }

export class Links {
  /** The mean latency of a packet. */
  latencyUs = 100
  /** The chance that a packet is lost, which stalls its connection until it is sent again. */
  lossRate = 0
  readonly #scheduler: Scheduler
  readonly #random: RandomStream
  readonly #outages = new Map<string, Outage>()

  constructor(scheduler: Scheduler, random: RandomStream) {
    this.#scheduler = scheduler
    this.#random = random
  }

  /** Holds back all packets in one direction. TCP delivers them when the time is over. */
  cut(from: Host, to: Host, ms: number): void {
    this.#outages.set(linkName(from, to), { untilUs: this.#scheduler.nowUs + ms * 1_000, breaks: false })
  }

  /** Loses all packets in one direction. The connections that have lost one are reset when the time is over. */
  lose(from: Host, to: Host, ms: number): void {
    this.#outages.set(linkName(from, to), { untilUs: this.#scheduler.nowUs + ms * 1_000, breaks: true })
  }

  passage(from: Host, to: Host, sentUs: number): Passage {
    const stallUs = this.#random.chance(this.lossRate) ? this.#random.between(STALL_US.min, STALL_US.max) : 0
    const delayUs = stallUs + this.#random.exponential(this.latencyUs)
    const outage = this.#outages.size === 0 ? undefined : this.#outages.get(linkName(from, to))
    if (outage === undefined || outage.untilUs <= sentUs) return { arrivalUs: sentUs + delayUs, breaks: false }
    return { arrivalUs: outage.untilUs + delayUs, breaks: outage.breaks }
  }
}

function linkName(from: Host, to: Host): string {
  return `${from.name}>${to.name}`
}
