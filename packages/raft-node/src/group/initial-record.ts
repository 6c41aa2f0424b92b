/**
 * The base record that a new Raft group starts from. Every replica derives it solely from the committed catalogue
 * entry, so replicas never disagree about the log position before their first entry.
 */
import type { Ballot, BaseRecord } from '@millrace/log-store'
import { crc32 } from '@millrace/record'
import { encodeGroupConfiguration } from './configuration-codec.ts'
import type { GroupConfiguration } from './group-handle.ts'

/** The values from which each replica derives the same start of a new Raft group's log. */
export interface GroupBirth {
  /** Id of the cluster in which the Raft group was created. */
  readonly clusterId: string
  /** The Raft group's id. */
  readonly group: number
  /** Index of the catalogue entry that created the Raft group; 0 for the catalogue itself. */
  readonly createIndex: number
  /** Timestamp of the catalogue entry that created the Raft group, in milliseconds. */
  readonly createTimestamp: number
  /** The Raft group's first members. */
  readonly configuration: GroupConfiguration
}

/** Index and term at which the log of a new Raft group begins: its first entry has index 2. */
export const BIRTH_INDEX = 1
/** The term of the log position `BIRTH_INDEX`. */
export const BIRTH_TERM = 1

/**
 * The initial term and vote that let a new Raft group's first leader skip the election. All voters must be created with
 * the same vote.
 */
export function birthBallot(leader: number): Ballot {
  return { term: BIRTH_TERM + 1, vote: leader }
}

/** The base record of a new Raft group, identical on every replica. */
export function birthRecord(creation: GroupBirth): BaseRecord {
  const { clusterId, group, createIndex, createTimestamp, configuration } = creation
  return {
    index: BIRTH_INDEX,
    term: BIRTH_TERM,
    chain: initialChain(clusterId, group, createIndex),
    timestamp: createTimestamp,
    nextOffset: 0,
    configuration: encodeGroupConfiguration(configuration),
    configurationIndex: BIRTH_INDEX,
    voidBelow: 0,
  }
}

/**
 * The base of the log of a replica that joins a Raft group later. It has no configuration, and until a snapshot brings
 * one the replica neither votes nor campaigns.
 */
export const UNINITIALISED: BaseRecord = {
  index: 0,
  term: 0,
  chain: 0,
  timestamp: 0,
  nextOffset: 0,
  configuration: new Uint8Array(0),
  configurationIndex: 0,
  voidBelow: 0,
}

/**
 * The seed of a Raft group's checksum chain, so that logs of different clusters, groups or incarnations of a group
 * never match.
 */
function initialChain(clusterId: string, group: number, createIndex: number): number {
  const id = new TextEncoder().encode(clusterId)
  const bytes = new Uint8Array(id.length + 16)
  bytes.set(id)
  const view = new DataView(bytes.buffer)
  view.setBigUint64(id.length, BigInt(group), true)
  view.setBigUint64(id.length + 8, BigInt(createIndex), true)
  return crc32(bytes)
}
