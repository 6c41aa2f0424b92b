/** Decides which partitions and consumer groups the cancellation of a flow's jobs affects. Pure. */
import { create } from '@bufbuild/protobuf'
import { type FlowCondition, type FlowRow, type JobSource, JobSourceSchema } from '@millrace/proto'
import { grantedNames, matchesName } from '../../../../base/identity-info.ts'
import type { CatalogueState } from '../../../../catalogue/catalogue-state.ts'
import { FlowTotals } from './flow-totals.ts'

export type Cancel = Pick<FlowRow, 'cancels' | 'rights'>

/** The consumer groups for which a partition cancels a flow's jobs. They need not exist yet. */
export function cancelledGroups({ cancels, rights }: Cancel, source: JobSource, catalogue: CatalogueState): string[] {
  const groups = cancels.filter(({ topic }) => topic === '' || topic === source.topic).map(({ group }) => group)
  if (new FlowTotals(cancels, [], catalogue).awaitsAnyGroup(source) && !lacksGroup(cancels, catalogue))
    groups.push(...catalogue.consumers.ofTopic(Number(source.topicId)).map(({ name }) => name))
  // A cancellation that carries no grants needs no check: the node that received the call has authorized each topic and
  // consumer group in it.
  return [...new Set(groups)].filter(group => rights.length === 0 || mayConsume(rights, source.topic, group))
}

/** The consumer groups whose open jobs in a partition a later cancellation of the flow's jobs would end. */
export function awaitedGroups(
  { after }: Pick<FlowRow, 'after'>,
  source: JobSource,
  catalogue: CatalogueState,
): string[] {
  const groups = cancelledGroups({ cancels: after, rights: [] }, source, catalogue)
  // A group that exists only in other topics will not end the jobs of this one.
  const isForeign = (group: string): boolean =>
    catalogue.consumers.named(Number(source.topicId), group) === undefined &&
    [...catalogue.consumers.list()].some(({ name }) => name === group)
  const own = groups.filter(group => !isForeign(group))
  return own.length > 0 ? own : groups
}

/**
 * Whether the flow waits for a consumer group that does not exist yet, without specifying its topic. That group might
 * be created in any topic, so a cancellation must not assume that a topic's jobs belong to its existing groups.
 */
function lacksGroup(conditions: readonly FlowCondition[], catalogue: CatalogueState): boolean {
  const existing = new Set(Array.from(catalogue.consumers.list(), ({ name }) => name))
  return conditions.some(({ topic, group }) => topic === '' && !existing.has(group))
}

/**
 * Whether cancelling a flow also cancels its inner flows whose home is in `topic`. It does if the canceller's
 * permissions cover that topic.
 */
export function reachesInnerFlows({ rights }: Cancel, topic: string): boolean {
  return rights.some(right => matchesName(grantedNames(right).topic, topic))
}

/** All partitions of the topics that have jobs of the flow, or that may have some which are not reported yet. */
export function partitionsToNotify(
  { cancels, rights }: Cancel,
  sources: readonly JobSource[],
  catalogue: CatalogueState,
): JobSource[] {
  const reported = new Set(sources.map(({ topicId }) => Number(topicId)))
  for (const { report } of sources) for (const { key } of report?.sent ?? []) reported.add(Number.parseInt(key, 10))
  return [...catalogue.topics()].flatMap(({ info: { id, name, partitions } }) => {
    const isNamed = cancels.some(({ topic, group }) => {
      const hasGroup = topic === '' ? catalogue.consumers.named(id, group) !== undefined : topic === name
      return hasGroup && mayConsume(rights, name, group)
    })
    if (!isNamed && !reported.has(id)) return []
    return partitions.map(({ partition }) => create(JobSourceSchema, { topic: name, topicId: BigInt(id), partition }))
  })
}

export function mayConsume(rights: readonly string[], topic: string, group: string): boolean {
  return rights
    .map(grantedNames)
    .some(right => matchesName(right.topic, topic) && matchesName(right.group ?? '*', group))
}
