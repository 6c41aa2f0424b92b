/** Encodes and decodes the payload of a partition's `command` entries. */

import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import { type PartitionCommand, PartitionCommandSchema } from './gen/millrace/v1alpha1/partition_commands_pb.ts'
import { encodeStored } from './stored-message.ts'

export type NewPartitionCommand = NonNullable<MessageInitShape<typeof PartitionCommandSchema>['command']>

/** Encodes a command for a request. The receiving leader checks it against the feature level. */
export function encodePartitionCommand(command: NewPartitionCommand): Uint8Array {
  return toBinary(PartitionCommandSchema, create(PartitionCommandSchema, { command }))
}

/**
 * Encodes a command for a partition's log.
 *
 * @param level feature level of the cluster
 * @throws AboveLevelError if the command needs a higher level
 */
export function encodeStoredCommand(command: NewPartitionCommand, level: number): Uint8Array {
  return encodeStored(PartitionCommandSchema, create(PartitionCommandSchema, { command }), level)
}

/** @throws Error if the payload is not a valid PartitionCommand */
export function decodePartitionCommand(payload: Uint8Array): PartitionCommand {
  return fromBinary(PartitionCommandSchema, payload)
}
