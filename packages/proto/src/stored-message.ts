/**
 * Encodes messages for logs, states and snapshots, which may hold only what all nodes of the cluster can read. The
 * options in proto/millrace/v1alpha1/levels.proto say which feature level each field and each value of an enum needs.
 */
import type { DescEnumValue, DescField, DescMessage, MessageShape } from '@bufbuild/protobuf'
import { toBinary } from '@bufbuild/protobuf'
import { type ReflectList, type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect'
import { STORED_LEVELS } from './gen/stored-levels.ts'

/** A protobuf field or enum value. */
export type StoredPart = DescField | DescEnumValue

/** A message uses a field or enum value above the cluster's feature level. */
export class AboveLevelError extends Error {
  override name = 'AboveLevelError'
  /** Name of the offending protobuf field or enum value, such as `ConsumerGroupSettings.rate_per_second`. */
  readonly what: string
  /** The required feature level; Infinity if the field or enum value is never stored. */
  readonly needed: number

  constructor(what: string, needed: number, current: number) {
    const isNeverStored = needed === Number.POSITIVE_INFINITY
    super(
      `${what} ${isNeverStored ? 'is never stored' : `needs feature level ${needed}, and the cluster is at ${current}`}`,
    )
    this.what = what
    this.needed = needed
  }
}

/**
 * @param level feature level of the cluster
 * @throws AboveLevelError when something in the message needs a higher one
 */
export function encodeStored<Desc extends DescMessage>(
  schema: Desc,
  message: MessageShape<Desc>,
  level: number,
): Uint8Array {
  // Fast path: outside an upgrade, no field can exceed the cluster's level.
  if (highestLevel(schema) > level) checkFields(reflect(schema, message), level)
  return toBinary(schema, message)
}

function checkFields(message: ReflectMessage, level: number): void {
  for (const field of message.fields) {
    if (highestOfField(field) <= level || !message.isSet(field)) continue
    check(field, level)
    const value = message.get(field)
    for (const item of field.fieldKind === 'list' ? (value as ReflectList) : [value]) {
      if (field.message) checkFields(item as ReflectMessage, level)
      const chosen = field.enum?.value[item as number]
      if (chosen !== undefined) check(chosen, level)
    }
  }
}

function check(part: StoredPart, level: number): void {
  const needed = storedLevel(part)
  if (needed > level) throw new AboveLevelError(storedName(part), needed, level)
}

/** Returns the name of a field or enum value, such as `ConsumerGroupSettings.rate_per_second`. */
export function storedName(part: StoredPart): string {
  return part.kind === 'field' ? `${part.parent.name}.${part.name}` : part.name
}

const highestLevels = new Map<DescMessage, number>()

/** The highest feature level that any field of this message type can need. */
function highestLevel(schema: DescMessage): number {
  let highest = highestLevels.get(schema)
  if (highest === undefined) {
    // This placeholder ends the recursion for a self-referencing message type.
    highestLevels.set(schema, 0)
    highest = Math.max(0, ...schema.fields.map(highestOfField))
    highestLevels.set(schema, highest)
  }
  return highest
}

function highestOfField(field: DescField): number {
  const { message, enum: values } = field
  const ofValues = values?.values.map(storedLevel) ?? []
  return Math.max(storedLevel(field), ...ofValues, message ? highestLevel(message) : 0)
}

/** The lowest feature level at which a field or enum value may be stored; Infinity if it never may. */
export function storedLevel({ parent, name }: StoredPart): number {
  return STORED_LEVELS[parent.typeName]?.[name] ?? Number.POSITIVE_INFINITY
}
