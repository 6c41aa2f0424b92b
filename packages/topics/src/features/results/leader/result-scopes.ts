/**
 * Decides for which flows the results of a job count automatically, on the leader of the job's partition. Replicas
 * cannot ask other partitions or read the log during apply, so the acknowledgement's entry carries the decision.
 *
 * - A result that names a flow which encloses the job's own is marked as a child job of that flow.
 * - A late job has outlived its flow. Its results lose that flow's name, or they would join the next flow with the id.
 */

import { fromBinary, toBinary } from '@bufbuild/protobuf'
import { type AddressedRecords, RecordSetSchema } from '@millrace/proto'
import type { Clock, NodeEvent } from '@millrace/raft-node'
import { MillraceError } from '@millrace/record'
import type { TakeMemory } from '../../../memory/memory-account.ts'
import type { JobResults } from '../../groups/changes/job-results.ts'
import type { JobFlows, JobScopes } from '../../groups/leader/job-scopes.ts'
import { flowKey, flowOfKey, flowStartedBy, flowsIn, jobsByFlow } from '../state/flow-names.ts'
import { flowBytes } from '../state/flow-table.ts'
import type { JobsOfFlow } from '../state/jobs-of-flow.ts'
import { FAN_OUT_LEVEL } from '../state/result-levels.ts'
import { RESULT_LIMITS } from '../state/result-limits.ts'
import { LoggedFlows } from './logged-flows.ts'
import type { ResultPeers, ResultsReplica } from './results-replica.ts'

export interface ResultScopesOptions {
  readonly clock: Pick<Clock, 'setTimer'>
  /** Wall-clock time, as in entry timestamps. */
  readonly timeMs: () => number
  readonly peers: Pick<ResultPeers, 'findOuterFlow'>
  readonly takeMemory: TakeMemory
  /** The partition's flows, which are built after its consumer groups. */
  readonly flows: () => JobFlows
  readonly log: (event: NodeEvent) => void
}

type Results = JobResults['results']
/** Lookups of outer flows, by the key of the inner flow. */
type OuterFlows = Map<string, Promise<string | undefined>>

const RETRY_MS = 250

export class ResultScopes implements JobScopes {
  readonly #replica: ResultsReplica
  readonly #options: ResultScopesOptions
  readonly #logged: LoggedFlows
  /** The cache lives as long as the job's flow is tracked, so it never answers for a later flow with that id. */
  readonly #outerFlows = new WeakMap<JobsOfFlow, OuterFlows>()

  constructor(replica: ResultsReplica, options: ResultScopesOptions) {
    this.#replica = replica
    this.#options = options
    this.#logged = new LoggedFlows(replica)
  }

  get flows(): JobFlows {
    return this.#options.flows()
  }

  /**
   * Refuses last records while the node lacks memory for new flows. A home that refused them later would hold up the
   * outbox, and with it the jobs that free memory. The jobs of an open flow may use the memory reserve.
   */
  refusal({ offset, results }: Pick<JobResults, 'offset' | 'results'>): MillraceError | undefined {
    let bytes = 0
    for (const { lastRecord, recordSet } of results)
      if (lastRecord !== undefined) bytes += flowBytes(lastRecord.id, { recordSet, after: lastRecord.after })
    if (bytes === 0) return undefined
    const mayUseReserve = this.#replica.machine.results.tables.jobs.flowOf(offset) !== undefined
    try {
      this.#options.takeMemory({ bytes, what: 'new flows', code: 'THROTTLED', mayUseReserve })()
      return undefined
    } catch (error) {
      if (error instanceof MillraceError) return error
      throw error
    }
  }

  decide(job: JobResults, isWanted: () => boolean): Results | Promise<Results | undefined> {
    if (this.#replica.level.current < FAN_OUT_LEVEL) return job.results
    const named = new Set(job.results.flatMap(({ recordSet }) => [...jobsByFlow(recordSet).keys()]))
    if (named.size === 0) return job.results
    const own = this.#replica.machine.results.tables.jobs.flowOf(job.offset)
    for (const key of [own?.key, ...job.results.map(flowStartedBy)]) if (key !== undefined) named.delete(key)
    return named.size === 0 ? job.results : this.#decideWithRetries(job, named, isWanted)
  }

  async #decideWithRetries(
    job: JobResults,
    named: ReadonlySet<string>,
    isWanted: () => boolean,
  ): Promise<Results | undefined> {
    const { clock, log } = this.#options
    const replica = this.#replica
    for (let isLogged = false; replica.leading && isWanted(); ) {
      try {
        return await this.#decide(job, named)
      } catch (error) {
        if (!isLogged && !(error instanceof MillraceError && error.retryable)) {
          isLogged = true
          const message = `${replica.name}: the flows of the job at offset ${job.offset} cannot be looked up: ${String(error)}; trying again`
          log({ level: 'warn', group: replica.group, message })
        }
        await new Promise<void>(resolve => void clock.setTimer(RETRY_MS, resolve))
      }
    }
    return undefined
  }

  async #decide({ offset, results }: JobResults, named: ReadonlySet<string>): Promise<Results> {
    const { jobs, cancelled } = this.#replica.machine.results.tables
    const tracked = jobs.flowOf(offset)
    const own = tracked ?? (await this.#logged.flowAt(offset))
    if (own === undefined) return results
    const key = flowKey(own)
    const enclosing = await this.#enclosingAmong(named.difference(new Set([key])), key, this.#cacheOf(tracked))
    // The results of a cancelled flow keep its name, so that they are stored as cancelled.
    const isLate = named.has(key) && cancelled.get(own, this.#options.timeMs()) === undefined
    return results.map(records => ({
      ...(isLate ? withoutFlow(records, key) : records),
      enclosingFlows: [...jobsByFlow(records.recordSet).keys()].filter(name => enclosing.has(name)),
    }))
  }

  /** Walks outwards from the flow `own`, and asks no more homes than it takes to find all `wanted` flows. */
  async #enclosingAmong(wanted: ReadonlySet<string>, own: string, cache: OuterFlows): Promise<ReadonlySet<string>> {
    const found = new Set<string>()
    let key: string | undefined = own
    for (let depth = 0; key && depth < RESULT_LIMITS.enclosingFlows && found.size < wanted.size; depth++) {
      key = await this.#outerOf(key, cache)
      if (key !== undefined && wanted.has(key)) found.add(key)
    }
    return found
  }

  /** @returns empty if the flow has no outer flow; undefined, which is not cached, if it is not scheduled */
  async #outerOf(key: string, cache: OuterFlows): Promise<string | undefined> {
    const lookup = cache.get(key) ?? this.#options.peers.findOuterFlow(flowOfKey(key))
    cache.set(key, lookup)
    let outer: string | undefined
    try {
      outer = await lookup
    } catch (error) {
      if (!(error instanceof MillraceError && error.code === 'UNKNOWN_TOPIC')) throw error
    } finally {
      if (outer === undefined && cache.get(key) === lookup) cache.delete(key)
    }
    return outer
  }

  #cacheOf(flow: JobsOfFlow | undefined): OuterFlows {
    const cache = (flow && this.#outerFlows.get(flow)) ?? new Map()
    if (flow !== undefined) this.#outerFlows.set(flow, cache)
    return cache
  }
}

/** Makes the jobs of one flow ordinary records. Their values are not decoded. */
function withoutFlow(records: AddressedRecords, key: string): AddressedRecords {
  const isLate = flowsIn(records.recordSet).map(name => name !== undefined && flowKey(name) === key)
  if (!isLate.includes(true)) return records
  const set = fromBinary(RecordSetSchema, records.recordSet)
  const flowIndexes = set.flowIndexes.map((index, i) => (isLate[i] ? 0 : index))
  const flows = flowIndexes.some(index => index > 0)
    ? { flowIndexes }
    : { flowIndexes: [], flowNames: new Uint8Array() }
  return { ...records, recordSet: toBinary(RecordSetSchema, { ...set, ...flows }) }
}
