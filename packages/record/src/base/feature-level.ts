/*
 * The additions of each feature level. docs/operate/upgrade.md and docs/reference/earlier-releases.md have the level of
 * each release.
 *
 *  2  Consumer groups; timestamps that go back after a wrong clock; event ids that name their topic.
 *  3  Changing topics, draining, balancing, racks.
 *  4  Identities.
 *  5  Permissions for one consumer group; token expiry and last use; `deathsMax`; parking times; `max` across an event
 *     stream's reconnects; key order across several additions of partitions (of earlier ones, only the last counts).
 *  6  Scheduled records, record ids, `ratePerSecond`, delayed `release`, `groups.cancel`.
 *  7  Kafka clients, which wait for this level.
 *  8  Partial resets instead of halts; ids that expire individually, and survive added partitions.
 *  9  The producer's codec for Kafka consumers; deleting Kafka offsets; `groups retry-now`.
 * 10  `keys`; the cleanup policy `compact` (Kafka clients get `INVALID_CONFIG` below this level).
 * 11  Streams, the permission `stream`, signers.
 * 12  Results; `appendAll` across partitions or with conditions; flows; limits for each key; notes in reports; `until`,
 *     `times`, `overlap`, `atLatest`, `cancelAll`.
 * 13  Revoking accounts.
 * 14  Leases of `take` that survive leader changes; eviction of Kafka groups created from then on.
 * 15  Timelines.
 * 16  Jobs end when their results are readable; `jobs`, `onParked` and `record.flow`; `release({ key })`; shares for
 *     failing keys; `outcome` in `groups.find`.
 * 17  Leases, sizes and `{ last }` of streams; refusing a deleted stream's writer; `schedule` with a `partitioner`;
 *     `keyOffset` checked across partitions.
 * 18  The journal.
 * 19  Compaction.
 * 20  Erasing; gaps that consumer groups skip as one range; folds that free old files early; repairs that begin inside
 *     a damaged range; changing a topic with more replicas than nodes.
 * 21  Keys that stay locked after a cancel or an erasure; fences that rise across the partitions of a moved key; a last
 *     record in `ack`; results of inner flows count in the outer flow, and those of late jobs do not join the next flow
 *     with the id; `eraseAll`; drains, removals and a raised replication that avoid nodes which are down or full; the
 *     time of the last backup.
 * 22  Deferred records, which let other keys pass a blocked one beyond the window; paused keys; keys in lists of open
 *     records; dead letters; the permission `backup`.
 * 23  Parked records that block their key; chosen retention limits; the settings that programs named last.
 */

/**
 * The highest feature level that this version supports. A cluster's logs, states and snapshots contain only formats
 * that every version at the cluster's level can read. The level rises when all nodes support the next one.
 */
export const FEATURE_LEVEL = 23

/** The feature level of the first release, whose formats every version can read. */
export const FIRST_FEATURE_LEVEL = 1
