import { expect, test } from 'vitest'
import { collectGarbage } from '../testing/index.ts'
import { RecordSetBuilder } from './record-set-builder.ts'

const MIB = 1_048_576

test('many builders that have taken turns hold no more than a few', { tags: ['slow'] }, async () => {
  const value = new Uint8Array(MIB - 1_000)
  await collectGarbage()
  const before = process.memoryUsage().arrayBuffers
  const builders = Array.from({ length: 64 }, () => {
    const builder = new RecordSetBuilder()
    builder.add({ value, createTime: 0 })
    builder.build()
    return builder
  })
  await collectGarbage()
  expect((process.memoryUsage().arrayBuffers - before) / MIB).toBeLessThan(20)
  expect(builders.every(({ count }) => count === 0)).toBe(true)
})

test('memory that went from one builder to another leaves no trace in its records', () => {
  const build = (fill: number, bytes: number): Uint8Array => {
    const builder = new RecordSetBuilder()
    builder.add({ key: new Uint8Array(30_000).fill(fill), value: new Uint8Array(bytes).fill(fill), createTime: 0 })
    return builder.build().bytes
  }
  const first = build(1, 100_000)
  build(2, 200_000)
  expect(build(1, 100_000)).toEqual(first)
})
