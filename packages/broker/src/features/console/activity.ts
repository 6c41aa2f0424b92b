/**
 * In-memory list of recent events for the console: administrative calls through this node, and changes of peers and
 * leaders.
 */
import { wallMs } from '@millrace/record/real-timers'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { otherNodes } from '../../core/cluster/other-nodes.ts'

export interface ActivityEvent {
  readonly timeMs: number
  readonly code: 'CALL' | 'NODE_STARTED' | 'NODE_LOST' | 'NODE_BACK' | 'LEADERS_MOVED'
  readonly message: string
  readonly identity?: string
  readonly username?: string
  readonly address?: string
  readonly topic?: string
  readonly group?: string
}

type Watched = Pick<BrokerContext, 'members' | 'nodeId' | 'isConnected' | 'topics'>

const EVENTS_MAX = 1_000
/** Estimated memory of one event in the console's activity list, including its strings. */
const EVENT_BYTES = 300

/** Request fields that decide how the console's activity list names a call, such as "drop" or "retry". */
interface Choices {
  readonly drop?: boolean
  readonly waiting?: boolean
  readonly undo?: boolean
  readonly settings?: { readonly paused?: boolean }
}

/** Describes a call in the wording of the console's buttons, to precede its subject: `pause group`. */
export function actOf(method: string, { drop, undo, settings, waiting }: Choices): string {
  if (method === 'PauseKey' || method === 'ResumeKey') return `${method === 'PauseKey' ? 'pause' : 'resume'} a key of`
  if (method === 'ReleaseKey') return `${drop ? 'drop' : 'retry'} ${waiting ? 'waiting' : 'parked'} records of`
  if (method === 'ReleaseParked' || method === 'ReleaseMatching') return `${drop ? 'drop' : 'retry'} parked records of`
  if (method === 'CancelScheduledByPrefix') return 'cancel scheduled records of'
  if (method === 'Erase') return 'erase a key of'
  if (method === 'EraseKeys') return 'erase keys of'
  if (method === 'DrainNode') return undo ? 'undo the drain of' : 'drain'
  if (method === 'AlterGroup' && settings?.paused !== undefined) return settings.paused ? 'pause group' : 'resume group'
  return method.replaceAll(/(?<=[a-z])[A-Z]/g, letter => ` ${letter}`).toLowerCase()
}

export class Activity {
  readonly #events: ActivityEvent[] = []
  #reachable: ReadonlySet<number> | undefined
  readonly #lost = new Set<number>()
  #leads = 0

  /** The events of the console's activity list, oldest first. */
  get list(): readonly ActivityEvent[] {
    return this.#events
  }

  /** Estimated memory of the console's activity list. */
  get bytes(): number {
    return this.#events.length * EVENT_BYTES
  }

  add(event: Omit<ActivityEvent, 'timeMs'>): void {
    this.#events.push({ timeMs: wallMs(), ...event })
    if (this.#events.length > EVENTS_MAX) this.#events.shift()
  }

  /** Records changes in peer reachability and leaderships since the previous call. Call it every few seconds. */
  watch(context: Watched): void {
    const reachable = new Set(otherNodes(context))
    const before = this.#reachable ?? reachable
    for (const node of before) {
      if (reachable.has(node)) continue
      this.#lost.add(node)
      this.add({ code: 'NODE_LOST', message: `node ${node} cannot be reached any more` })
    }
    // Report a node as reachable again only if it had become unreachable, not on its first connection.
    for (const node of reachable)
      if (this.#lost.delete(node)) this.add({ code: 'NODE_BACK', message: `node ${node} can be reached again` })
    const leads = context.topics.replicas().filter(({ topic, handle }) => topic !== '' && handle.leading).length
    // Gaining leaderships through new topics is not a leader move.
    const isMove = leads < this.#leads || before.size !== reachable.size
    if (this.#reachable !== undefined && leads !== this.#leads && isMove)
      this.add({ code: 'LEADERS_MOVED', message: `this node leads ${leads} partitions, and led ${this.#leads}` })
    this.#reachable = reachable
    this.#leads = leads
  }
}
