import { expect, test, vi } from 'vitest'
import { finish } from '../codec/steps.ts'
import { Output } from './output.ts'
import { openSnappy } from './snappy.ts'

test('a block reserves no more memory than its bytes can fill, whatever length it declares', () => {
  using reserve = vi.spyOn(Output.prototype, 'reserve')
  const declaresOneMebibyte = Uint8Array.of(0x80, 0x80, 0x40, 0, 7)
  expect(() => finish(openSnappy(declaresOneMebibyte, 2 ** 21))).toThrow('snappy: bytes are missing')
  expect(Math.max(...reserve.mock.calls.flat())).toBeLessThan(1_000)
})
