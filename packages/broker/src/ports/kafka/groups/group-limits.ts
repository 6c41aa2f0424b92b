/** What members may make their coordinator keep. Kafka stores a whole group in one record, of 1 MiB by default. */
export const GROUP_LIMITS = {
  /** Of a group, with the ids that were promised to new members. */
  membersMax: 4_096,
  /** That the members of a group name: as many as a cluster can have. */
  topicsMax: 10_000,
  /** Ways to divide partitions that one member knows. */
  protocolsMax: 16,
  /** Of the ids of a member, and of the type and the names of its protocols. */
  nameCharactersMax: 1_024,
  /** A longer `client.id` is cut. */
  clientIdCharactersMax: 255,
  /** Of all protocols of one member. */
  metadataBytesMax: 2_097_152,
  /** For all members of a group. */
  assignmentBytesMax: 16_777_216,
} as const
