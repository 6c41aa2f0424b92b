import { create, toBinary } from '@bufbuild/protobuf'
import { RenewLeasesResponseSchema as Schema } from '@millrace/proto'
import { expect, test } from 'vitest'
import { ValueCounter } from './value-counter.ts'

test('packed doubles count once each, whatever their bytes', () => {
  const counter = new ValueCounter(Schema, toBinary(Schema, create(Schema, { ended: [0, 1e12, -1] })))
  expect([counter.count(100), counter.values]).toEqual([true, 4])
})
