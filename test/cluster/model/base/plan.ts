/** Everything that a seed draws, as data. A plan without some of its calls and faults is a valid plan too. */
import type { Call, Way } from './calls.ts'
import type { GroupSettings } from './history.ts'

export interface ClusterPlan {
  readonly nodes: 1 | 3 | 5
  /** Whether the cluster grows from one node before the calls begin. The settings of each node then list only itself. */
  readonly isGrown: boolean
  /** Whether the nodes use TLS and tokens. */
  readonly secure: boolean
  readonly settings: Readonly<Record<string, unknown>>
  readonly latencyUs: number
  readonly lossRate: number
  readonly hosts: readonly { readonly flushUs: number; readonly eventUs: number }[]
}

export interface TopicPlan {
  readonly partitions: number
  readonly replication?: number
  readonly keys: boolean
  readonly keep?: 'latest'
  /** Absent if the topic is left with the default. */
  readonly retentionMs?: number
  readonly tombstoneRetentionMs?: number
  readonly eraseWithinMs?: number
}

export interface CallerPlan {
  readonly way: Way
  readonly limitMs: number
  readonly isCompressed: boolean
  /** Further options of `connect`, for a client of the SDK. */
  readonly options: Readonly<Record<string, number | string>>
  /** The node whose URL comes first. */
  readonly node: number
}

/** The hosts to which a node loses its links. */
export type Side = 'peers' | 'callers' | 'all'

interface OnNodes {
  readonly nodes: readonly number[]
  readonly forMs: number
}

interface OnNode {
  readonly node: number
  readonly forMs: number
}

export interface Faults {
  kill: OnNodes
  stop: OnNodes
  suspend: OnNodes
  powerCut: OnNodes
  /** `stall` holds packets back, and `lose` resets the connections that have lost one. */
  link: {
    readonly how: 'stall' | 'lose'
    readonly links: readonly (readonly [from: string, to: string])[]
    readonly forMs: number
  }
  /** Each packet between the nodes and this side is lost with some chance. Its connection is reset after a silence. */
  lossy: { readonly side: Side; readonly rate: number; readonly silenceMs: number; readonly forMs: number }
  /** The link between two nodes stays broken until the cluster has shown that it works without it. */
  brokenLink: { readonly nodes: readonly [number, number] }
  slowDisk: OnNode
  slowProcessor: OnNode
  fullDisk: OnNode
  skew: OnNode & { readonly skewMs: number }
  drain: OnNode
  /** The copy is made before the calls begin, or even before the cluster grows. */
  olderFolder: OnNode & { readonly isBeforeGrowth: boolean }
  damagedLastWrite: OnNode
  lostFolder: OnNode
  /** All folders are replaced by the first backup that has succeeded. */
  restore: object
  /** Disturbs the process that reaches a named branch, after letting it pass `skips` times. */
  branch: {
    readonly name: string
    readonly skips: number
    /** `interrupt` kills the node, and all callers give up the calls that they are making. */
    readonly action: 'delay' | 'kill' | 'interrupt' | Side
    readonly forMs: number
  }
}

export type FaultKind = keyof Faults

export type FaultOf<K extends FaultKind = FaultKind> = { [Each in K]: { readonly kind: Each } & Faults[Each] }[K]

export type Fault = FaultOf & Pick<Call, 'id' | 'atMs' | 'during'>

export interface Plan {
  readonly seed: number
  readonly cluster: ClusterPlan
  readonly topics: Readonly<Record<string, TopicPlan>>
  readonly groups: Readonly<Record<string, GroupSettings>>
  readonly idWindowMs: number
  readonly callers: readonly CallerPlan[]
  /** The branches at which `sometimes` answers yes, or `pause` often waits. */
  readonly forced: readonly string[]
  /** Programs of the table that run beside the calls, with checks of their own. */
  readonly programs: readonly string[]
  /** The time that passes after the last fault, while the unfinished jobs wait. */
  readonly idleMs: number
  readonly calls: readonly Call[]
  readonly faults: readonly Fault[]
}

/** The topic for dead letters. No drawn call names it. */
export const LETTERS = 'letters'
export const LETTERS_PLAN: TopicPlan = { partitions: 2, keys: true }

export const WORKERS_HOST = 'workers'

export function nodeHost(node: number): string {
  return `node-${node}`
}

export function callerHost(caller: number): string {
  return `caller-${caller}`
}

/** The plan with only these calls and faults. */
export function keeping(plan: Plan, ids: readonly number[]): Plan {
  const isKept = ({ id }: Call | Fault): boolean => ids.includes(id)
  return { ...plan, calls: plan.calls.filter(isKept), faults: plan.faults.filter(isKept) }
}
