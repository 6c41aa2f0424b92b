import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { batch, idempotent, PartitionFixture } from '../testing/partition-fixture.ts'
import { isKafkaProducer, kafkaProducerId } from './producer-sequence.ts'

const KAFKA = kafkaProducerId(77)

test('an id says which way a producer counts', () => {
  expect([isKafkaProducer(KAFKA), isKafkaProducer(new Uint8Array(16).fill(0x6d))]).toEqual([true, false])
})

test('producers of Kafka count records, may begin anywhere, and go on after 2^31 − 1', async () => {
  const at = await PartitionFixture.create()
  at.group.lead()
  const last = 2 ** 31 - 2
  const answers = at.append(idempotent('abc', last, 0, KAFKA), idempotent('de', 1, 0, KAFKA))
  at.group.commit()
  expect(answers).toEqual(['0+3', '3+2'])
  // The first one may be sent again, with other bytes: clients give it another time.
  const again = at.append(
    batch('xyz', { producer: { id: KAFKA, epoch: 0, sequence: last } }),
    idempotent('f', 4, 0, KAFKA),
    idempotent('f', 3, 0, KAFKA),
  )
  at.group.commit()
  await nextTurn()
  expect(again.toSorted()).toEqual(['5+1', '=0+3', 'PRODUCER_SEQUENCE_GAP'])
})

test('a later epoch begins at 0 and shuts out the earlier one', async () => {
  const at = await PartitionFixture.create()
  at.group.lead()
  const answers = at.append(
    idempotent('ab', 40, 0, KAFKA),
    idempotent('c', 0, 1, KAFKA),
    idempotent('d', 42, 0, KAFKA),
    idempotent('d', 5, 2, KAFKA),
  )
  at.group.commit()
  await nextTurn()
  expect(answers.toSorted()).toEqual(['0+2', '2+1', 'PRODUCER_FENCED', 'PRODUCER_SEQUENCE_GAP'])
})
