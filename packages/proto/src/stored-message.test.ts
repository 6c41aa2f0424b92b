import { create, type DescField, type DescMessage, ScalarType, toBinary } from '@bufbuild/protobuf'
import { reflect } from '@bufbuild/protobuf/reflect'
import { expect, test } from 'vitest'
import { STORED_LEVELS } from './gen/stored-levels.ts'
import * as generated from './index.ts'
import { AboveLevelError, encodeStored } from './stored-message.ts'

/** Payloads of entries, and values in states and snapshots. */
const STORED = [
  generated.CatalogueCommandSchema,
  generated.CatalogueConsumerGroupSchema,
  generated.CatalogueGroupSchema,
  generated.CatalogueIdentitySchema,
  generated.CatalogueMemberSchema,
  generated.CatalogueRevocationSchema,
  generated.CatalogueStateSchema,
  generated.CatalogueTopicSchema,
  generated.CheckpointMetaSchema,
  generated.ConsumerGroupCheckpointSchema,
  generated.ConsumersCheckpointSchema,
  generated.ConsumersEntrySchema,
  generated.DeletedTopicSchema,
  generated.GroupConfigurationSchema,
  generated.LogStartEntrySchema,
  generated.PartitionCommandSchema,
  generated.PartitionStateSchema,
  generated.RecordSetSchema,
  generated.RegisterNodeCommandSchema,
  generated.SchedulesCheckpointSchema,
  generated.ValueBlockSchema,
]

/** Stored types, and the types of their fields. */
function storedTypes(): ReadonlySet<DescMessage> {
  const types = new Set<DescMessage>(STORED)
  // A set also visits what is added meanwhile.
  for (const type of types) for (const { message } of type.fields) if (message) types.add(message)
  return types
}

test('every field that is stored has a feature level, and so has everything in it', () => {
  const missing = [...storedTypes()]
    .flatMap(type => type.fields)
    .filter(({ parent, name }) => STORED_LEVELS[parent.typeName]?.[name] === undefined)
  expect(missing.map(String), 'add [(since_level) = N] to them, and run `pnpm generate`').toEqual([])
})

/** A message in which only this field is set. */
function withField(field: DescField, value: unknown) {
  const message = reflect(field.parent)
  if (field.fieldKind === 'list') message.get(field).add(value)
  else message.set(field, value)
  return message.message
}

/** Values that are not the default, which would not be written. */
function examplesOf(field: DescField): readonly unknown[] {
  if (field.message) return [reflect(field.message)]
  if (field.enum) return field.enum.values.map(({ number }) => number).filter(number => number !== 0)
  if (field.scalar === ScalarType.STRING) return ['text']
  if (field.scalar === ScalarType.BYTES) return [Uint8Array.of(1)]
  if (field.scalar === ScalarType.BOOL) return [true]
  return [[ScalarType.INT64, ScalarType.SINT64, ScalarType.UINT64].includes(field.scalar!) ? 1n : 1]
}

/** @returns undefined for a value that is never stored */
function levelOf(field: DescField, value: unknown): number | undefined {
  const own = STORED_LEVELS[field.parent.typeName]![field.name]!
  const { typeName, value: values } = field.enum ?? {}
  if (typeName === undefined) return own
  const ofValue = STORED_LEVELS[typeName]?.[values![value as number]!.name]
  return ofValue && Math.max(own, ofValue)
}

test('no field and no value can be stored below its feature level', { tags: ['slow'] }, () => {
  const examples = [...storedTypes()].flatMap(type =>
    type.fields.flatMap(field => examplesOf(field).map(value => ({ type, field, value }))),
  )
  for (const { type, field, value } of examples) {
    const message = withField(field, value)
    const needed = levelOf(field, value) ?? 1_000
    if (needed < 1_000) expect(encodeStored(type, message, needed)).toEqual(toBinary(type, message))
    for (let level = 0; level < needed; level++) {
      expect(() => encodeStored(type, message, level), `${field} = ${value} at level ${level}`).toThrow(AboveLevelError)
    }
  }
  expect(examples.length).toBeGreaterThan(200)
})

test('an error names what needs a higher level, wherever it is in the message', () => {
  const settings = { case: 'alterConsumerGroup', value: { settings: { ratePerSecond: 5 } } } as const
  const command = create(generated.CatalogueCommandSchema, { command: settings })
  expect(() => encodeStored(generated.CatalogueCommandSchema, command, 5)).toThrow(
    'ConsumerGroupSettings.rate_per_second needs feature level 6, and the cluster is at 5',
  )
  const ends = [{ outcome: generated.HandOutOutcome.DONE }, { outcome: generated.HandOutOutcome.POSTPONED }]
  const entry = create(generated.ConsumersEntrySchema, { changes: [{ ends }] })
  expect(() => encodeStored(generated.ConsumersEntrySchema, entry, 5)).toThrow(
    'HAND_OUT_OUTCOME_POSTPONED needs feature level 6, and the cluster is at 5',
  )
})

test('what has no feature level is never stored', () => {
  const grants = [{ permission: generated.Permission.NODE }]
  const identity = create(generated.IdentitySchema, { grants })
  expect(() => encodeStored(generated.IdentitySchema, identity, 1_000)).toThrow('PERMISSION_NODE')
  expect(() =>
    encodeStored(
      generated.ListTopicsResponseSchema,
      create(generated.ListTopicsResponseSchema, { topics: [{}] }),
      1_000,
    ),
  ).toThrow('ListTopicsResponse.topics is never stored')
})
