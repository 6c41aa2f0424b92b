/**
 * Limits on the consumer group state that members can make the coordinator hold. Kafka stores a whole group in one
 * record, of 1 MiB by default.
 */
export const GROUP_LIMITS = {
  /** Members per consumer group, including pending member ids. */
  membersMax: 4_096,
  /** Distinct topics named by a consumer group's members; as many as a cluster can have. */
  topicsMax: 10_000,
  /** Assignment strategies per member. */
  protocolsMax: 16,
  /** Length of a member id, instance id, protocol type or protocol name. */
  nameCharactersMax: 1_024,
  /** A longer `client.id` is truncated. */
  clientIdCharactersMax: 255,
  /** Total size of one member's protocol metadata. */
  metadataBytesMax: 2_097_152,
  /** Total size of a consumer group's assignments. */
  assignmentBytesMax: 16_777_216,
} as const
