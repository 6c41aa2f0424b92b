/** The payload of a partition's `command` entries, to bytes and back. */

import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import { type PartitionCommand, PartitionCommandSchema } from './gen/millrace/v1alpha1/partition_commands_pb.ts'
import { encodeStored } from './stored-message.ts'

export type NewPartitionCommand = NonNullable<MessageInitShape<typeof PartitionCommandSchema>['command']>

/** For a request. The leader that gets it knows whether the cluster may store it. */
export function encodePartitionCommand(command: NewPartitionCommand): Uint8Array {
  return toBinary(PartitionCommandSchema, create(PartitionCommandSchema, { command }))
}

/**
 * For the log of a partition.
 *
 * @param level feature level of the cluster
 * @throws AboveLevelError
 */
export function encodeStoredCommand(command: NewPartitionCommand, level: number): Uint8Array {
  return encodeStored(PartitionCommandSchema, create(PartitionCommandSchema, { command }), level)
}

/** @throws Error for what is no such message */
export function decodePartitionCommand(payload: Uint8Array): PartitionCommand {
  return fromBinary(PartitionCommandSchema, payload)
}
