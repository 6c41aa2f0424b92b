/**
 * Plans which Raft groups a backup must copy, from the current catalogue. The catalogue changes during the backup:
 * partitions are moved and added, topics created and deleted.
 */
import type { CatalogueContents } from '@millrace/topics/offline'
import { BackupError } from '../backup-error.ts'
import type { ClusterAddresses } from './group-source.ts'

export interface GroupPlan {
  readonly group: number
  readonly topic: string
  readonly partition: number
  /** Client URLs of the nodes that may have a replica of the Raft group, in the order to try. */
  readonly urls: readonly string[]
}

/**
 * Ids of the topics to back up.
 *
 * @param wanted topic names; undefined selects all
 * @throws BackupError UNKNOWN_TOPIC
 */
export function chosenTopics(
  { topics }: CatalogueContents,
  wanted: readonly string[] | undefined,
): ReadonlySet<number> {
  const names = topics.map(({ info }) => info.name)
  for (const name of wanted ?? []) {
    if (names.includes(name)) continue
    throw new BackupError('UNKNOWN_TOPIC', `there is no topic ${name}; there are ${names.join(', ') || 'none'}`)
  }
  return new Set(topics.filter(({ info }) => wanted?.includes(info.name) ?? true).map(({ info }) => info.id))
}

/**
 * Lists the current partitions of the chosen topics in ascending order. A scheduled record only ever moves to a higher
 * partition, so one that moves during the backup is in the copy of its old partition, its new one, or both.
 *
 * @param topics topic ids in copy order; undefined selects all
 */
export function plansOf(
  catalogue: CatalogueContents,
  topics: ReadonlySet<number> | undefined,
  addresses: ClusterAddresses,
): readonly GroupPlan[] {
  const urls = new Map(catalogue.nodes.map(({ node, clientUrl }) => [node, clientUrl]))
  for (const { node, url } of addresses.nodes) urls.set(node, url)
  const everyNode = [addresses.asked.url, ...addresses.nodes.flatMap(({ url, reachable }) => (reachable ? url : []))]
  const byId = new Map(catalogue.topics.map(entry => [entry.info.id, entry]))
  return [...(topics ?? byId.keys())]
    .flatMap(id => byId.get(id) ?? [])
    .flatMap(({ info }) =>
      info.partitions.map(({ partition, group, replicas }) => {
        // Rotate the replica order, so that all nodes share the load.
        const first = partition % replicas.length
        const order = [...replicas.slice(first), ...replicas.slice(0, first)]
        const named = order.flatMap(({ node }) => urls.get(node) ?? [])
        const given = replicas.some(({ node }) => node === addresses.asked.node) ? [addresses.asked.url] : []
        // The catalogue names only the destinations of a move, so the records may still be on any node.
        return { group, topic: info.name, partition, urls: [...new Set([...named, ...given, ...everyNode])] }
      }),
    )
}

/** The names of the topics that have no partition among `plans`. */
export function leftOutOf({ topics }: CatalogueContents, plans: readonly GroupPlan[]): readonly string[] {
  const names = new Set(plans.map(({ topic }) => topic))
  return topics.map(({ info }) => info.name).filter(name => !names.has(name))
}
