import { create } from '@bufbuild/protobuf'
import { AddressedRecordsSchema } from '@millrace/proto'
import { expect, test } from 'vitest'
import { batch, PartitionFixture } from '../testing/partition-fixture.ts'
import { logCopiesOf } from './log-copies.ts'

test('a job has not ended for retention while its results are in the outbox', async () => {
  const at = await PartitionFixture.create()
  at.group.lead()
  at.append(batch('0123456789'))
  at.group.commit()
  expect(logCopiesOf(at.replica, 8)).toBeUndefined()
  const { outbox } = at.machine.results.tables
  const result = create(AddressedRecordsSchema, { topic: 'mails', recordSet: batch('r').payload })
  outbox.add(result, at.group.now, { job: { group: 1, fence: 1, offset: 3, lock: 0 } })
  expect(logCopiesOf(at.replica, 8)).toMatchObject({ untilMs: at.group.now, endedBefore: 3 })
  outbox.remove(result, undefined)
  expect([8, undefined].map(done => logCopiesOf(at.replica, done)?.endedBefore)).toEqual([8, undefined])
})
