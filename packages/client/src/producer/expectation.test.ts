import { expect, test } from 'vitest'
import { routeOf } from './expectation.ts'

test('a record whose position has an impossible topic id cannot be expected', () => {
  const records = [{ key: Buffer.from('key'), value: 'value', createTime: 1 }]
  const routeAfter = (position: string) => {
    const after = { partition: 0, offset: 1, position }
    return routeOf({ topic: 'orders', partitioner: () => 0 }, { expect: { after } }, records)
  }
  expect(routeAfter('0:2,topic:7')).toMatchObject({ condition: { topicId: 7 } })
  expect(() => routeAfter('0:2,topic:9007199254740992')).toThrow('expect: after has a position that is not')
})
