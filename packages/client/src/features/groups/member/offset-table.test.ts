import { expect, test } from 'vitest'
import { OffsetTable } from './offset-table.ts'

test('it is a map while pages fill, empty and fill again', () => {
  const table = new OffsetTable<{ offset: number }>()
  const model = new Map<number, { offset: number }>()
  const byOffset = (values: { offset: number }[]) => values.toSorted((a, b) => a.offset - b.offset)
  // Each round toggles every n-th offset, so rounds 1 and 2 empty all pages.
  for (const step of [1, 1, 7, 64, 3, 1]) {
    for (let offset = 5_000_000_030; offset < 5_000_000_300; offset += step) {
      expect(table.get(offset)).toBe(model.get(offset))
      if (model.delete(offset)) table.delete(offset)
      else table.add(offset, model.set(offset, { offset }).get(offset)!)
      expect(table.get(offset)).toBe(model.get(offset))
    }
    expect([table.size, byOffset(table.values())]).toEqual([model.size, byOffset([...model.values()])])
  }
})
