/**
 * Supplies the cluster's feature level to encoders, and turns their refusals into errors with a remedy. The level that
 * each field requires is declared only in `proto/`.
 *
 * The level comes from the local catalogue replica. It may lag, but is never too high.
 */
import { AboveLevelError, type StoredPart, storedLevel, storedName } from '@millrace/proto'
import { FEATURE_LEVEL, MillraceError } from '@millrace/record'

/** The feature level that a node supports. */
export interface NodeLevel {
  readonly node: number
  /** The node's supported feature level; 0 if the local node has not heard from it since startup. */
  readonly known: number
  /** Whether the node's configuration pins the cluster to the current feature level. */
  readonly holds: boolean
}

/** User-facing names of the stored fields that require a feature level. */
const USER_NAMES: Readonly<Record<string, string>> = {
  'ConsumerGroupSettings.letters_topic': 'dead letters',
  'ConsumerGroupSettings.letters_drop': 'dead letters',
  'AddressedRecords.last_record': 'last records among the results of a job',
  'CatalogueCommand.alter_consumer_group': 'consumer groups',
  'CatalogueCommand.alter_topic': 'changes of topics',
  'CatalogueCommand.create_consumer_group': 'consumer groups',
  'CatalogueCommand.create_identity': 'identities',
  'CatalogueCommand.drain_node': 'drained nodes',
  'CatalogueCommand.move_replicas': 'moves of replicas',
  'CatalogueCommand.note_uses': 'uses of identities',
  'CatalogueCommand.readmit_account': 'revocations of accounts',
  'CatalogueCommand.record_backup': 'times of backups',
  'CatalogueCommand.renew_replica': 'rebuilds of replicas',
  'CatalogueCommand.revoke_account': 'revocations of accounts',
  'CatalogueCommand.revoke_identity': 'identities',
  'CatalogueCommand.update_node': 'changes of nodes',
  'ConsumerGroupChange.cancelled': 'cancelling records of a group',
  'ConsumerGroupChange.commit': 'Kafka clients',
  'ConsumerGroupChange.is_unused': 'deletions of offsets',
  'ConsumerGroupSettings.deaths_max': 'consumer groups with deathsMax',
  'ConsumerGroupSettings.key_concurrency': 'consumer groups with keyConcurrency',
  'ConsumerGroupSettings.key_rate_per_second': 'consumer groups with keyRatePerSecond',
  'ConsumerGroupSettings.pass_parked': 'consumer groups with passParked',
  'ConsumerGroupSettings.rate_per_second': 'consumer groups with ratePerSecond',
  'FlowCondition.awaits_all': 'flows with after.jobs',
  'FlowCondition.counts_parked': 'flows with onParked',
  'HandOutEnd.holds_key': 'releases that postpone a key',
  'HandOutEnd.results': 'results, appends to several partitions and flows',
  'Identity.expire_time': 'identities with an expiry time',
  'Identity.signer_key': 'signers',
  'PartitionCommand.request_purge': 'erasures',
  'PartitionCommand.results': 'results, appends to several partitions and flows',
  'PartitionCommand.schedule': 'scheduled records and records with ids',
  'PartitionCommand.schedule_with_rules': 'scheduled records with until, times, overlap or atLatest',
  PERMISSION_BACKUP: 'permissions for backups',
  PERMISSION_ERASE: 'permissions to erase',
  PERMISSION_STREAM: 'permissions for streams',
  'RecordSet.append_ids': 'scheduled records and records with ids',
  'RecordSet.flow_names': 'records that are part of a flow',
  'RecordSet.stream_states': 'streams',
  'ReleasedRecords.waiting': 'early retries',
  'Schedule.partition': 'scheduled records with a partitioner',
  'StreamState.lease_ms': 'streams with leaseMs',
  'TopicConfig.cleanup_policy': 'topics with the cleanup policy compact',
  'TopicConfig.compaction_lag_ms': 'compacted topics',
  'TopicConfig.erase_within_ms': 'erasures',
  'TopicConfig.keep': 'compacted topics',
  'TopicConfig.tombstone_retention_ms': 'compacted topics',
  'TopicConfig.keys': 'topics with an index by key',
  'TopicConfig.until_consumed': 'consumer groups',
}

export class ClusterLevel {
  readonly #current: () => number
  readonly #nodes: () => readonly NodeLevel[]

  /**
   * @param current defaults to the feature level of this version
   * @param nodes returns the levels of all nodes; called only to build an error
   */
  constructor(current: () => number = () => FEATURE_LEVEL, nodes: () => readonly NodeLevel[] = () => []) {
    this.#current = current
    this.#nodes = nodes
  }

  get current(): number {
    return this.#current()
  }

  /** Whether every node can read `part`. Until then a leader omits it or uses an older encoding. */
  allows(part: StoredPart): boolean {
    return storedLevel(part) <= this.current
  }

  /**
   * Runs an encoder at the current feature level.
   *
   * @throws MillraceError (not stored) if the level is too low: UNSUPPORTED, naming the nodes to upgrade;
   * CHANGE_IN_PROGRESS if the level is about to rise, as in a new cluster
   */
  encode<T>(encoder: (level: number) => T): T {
    const { current } = this
    try {
      return encoder(current)
    } catch (error) {
      const isTooEarly = error instanceof AboveLevelError && Number.isFinite(error.needed)
      throw isTooEarly ? tooEarly(error, current, this.#nodes()) : error
    }
  }

  /**
   * Checks the feature level for data that does not go through {@link encode}.
   * @returns the error that `encode` would throw, or undefined if `part` is allowed
   */
  refusal(part: StoredPart): MillraceError | undefined {
    const { current } = this
    const needed = storedLevel(part)
    return needed <= current ? undefined : tooEarly({ what: storedName(part), needed }, current, this.#nodes())
  }

  /** Throws the error of {@link refusal} if the feature level is too low for `part`. */
  assert(part: StoredPart): void {
    const refusal = this.refusal(part)
    if (refusal !== undefined) throw refusal
  }

  /**
   * Checks the feature level for an RPC that stores nothing new but that every node must support. Throws like
   * {@link assert}.
   *
   * @param what a plural noun for the error message
   */
  assertReached(needed: number, what: string): void {
    if (this.current < needed) throw tooEarly({ what, needed }, this.current, this.#nodes())
  }
}

function tooEarly(
  { what, needed }: Pick<AboveLevelError, 'what' | 'needed'>,
  current: number,
  nodes: readonly NodeLevel[],
): MillraceError {
  const problem = `${USER_NAMES[what] ?? what} need feature level ${needed}, and the cluster is at ${current}`
  const old = nodes.filter(({ known }) => known > 0 && known < needed)
  const unheard = nodes.filter(({ known }) => known === 0)
  if (old.length > 0) return unsupported(`${problem}: upgrade ${namesOf(old)}`, old)
  if (nodes.some(({ holds }) => holds)) return unsupported(`${problem}: run millrace cluster upgrade`, [])
  const todo = unheard.length > 0 ? `start ${namesOf(unheard)}` : 'try again in a second'
  return new MillraceError('CHANGE_IN_PROGRESS', `${problem}: ${todo}`)
}

function unsupported(message: string, behind: readonly NodeLevel[]): MillraceError {
  return new MillraceError('UNSUPPORTED', message, { details: { nodes: behind.map(({ node }) => node).join(',') } })
}

function namesOf(nodes: readonly NodeLevel[]): string {
  return nodes.map(({ node }) => `node ${node}`).join(', ')
}
