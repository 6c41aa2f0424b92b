/** Options of `openTopics` for tests: a node that stores no notes, and whose peers have room and the same feature level. */
import { FEATURE_LEVEL, MillraceError } from '@millrace/record'
import type { ConsumerHostOptions } from '../features/groups/leader/consumer-host.ts'
import { RESULT_LIMITS } from '../features/results/state/result-limits.ts'
import type { TopicsOptions } from '../host/topics-options.ts'
import { ClusterTime } from '../time/cluster-time.ts'

type Own = 'node' | 'logStore' | 'stateStore' | 'snapshots' | 'nodeId' | 'nodes' | 'log'

const CLOCK: TopicsOptions['clock'] = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  nextTurn: run => void setImmediate(run),
  setTimer(delayMs, run) {
    const timer = setTimeout(run, delayMs)
    return { cancel: () => clearTimeout(timer) }
  },
}

const unreachable = (): Promise<never> => Promise.reject(new MillraceError('NO_LEADER', 'no other partition answers'))

/** Peers that fail every call. A test may replace their methods. */
export function noPeers(): TopicsOptions['peers'] {
  return {
    append: unreachable,
    findIds: unreachable,
    findKeys: unreachable,
    findUnfinished: unreachable,
    openKeys: unreachable,
    pausedKeys: unreachable,
    pauseKey: unreachable,
    transfer: unreachable,
    reportJobs: unreachable,
    closeJobs: unreachable,
    findOuterFlow: unreachable,
    readKept: unreachable,
  }
}

export function topicsOptions(own: Pick<TopicsOptions, Own> & Partial<TopicsOptions>): TopicsOptions {
  const { clock = CLOCK } = own
  return {
    clusterId: 'c',
    folder: '',
    onNodes: () => undefined,
    onIdentities: () => undefined,
    levelOf: () => ({ known: FEATURE_LEVEL, holds: false }),
    holdFeatureLevel: false,
    onFeatureLevel: () => undefined,
    clock,
    time: new ClusterTime(clock),
    ageNotes: undefined,
    groupNotes: undefined,
    timing: {},
    peers: noPeers(),
    peerSkewsMs: async () => [],
    peerCondition: async () => 'able',
    isCutOff: () => false,
    peerMemoryLevel: async () => 'free',
    groupMembers: async () => new Map(),
    ...own,
  }
}

/** The options of a consumer host whose jobs belong to no flow. */
export const NO_FLOWS: Pick<ConsumerHostOptions, 'scopes' | 'resultLimits'> = {
  scopes: { refusal: () => undefined, decide: ({ results }) => results },
  resultLimits: RESULT_LIMITS,
}
