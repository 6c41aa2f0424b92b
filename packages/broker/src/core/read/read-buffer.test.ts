import { expect, test } from 'vitest'
import { shareBuffer } from './read-buffer.ts'

test.each([1, 3, 16, 17, 1_000])(
  '%i partitions hold no more than the buffer together, and each gets a turn',
  async count => {
    const bufferBytes = 1_048_576
    const { batchBytesMax, turns } = shareBuffer(bufferBytes, count)
    expect(batchBytesMax).toBeGreaterThanOrEqual(65_536)
    let holding = 0
    const served = Array.from({ length: count }, async () => {
      await turns.take()
      holding++
      expect(holding * batchBytesMax).toBeLessThanOrEqual(bufferBytes)
      await new Promise(resolve => setImmediate(resolve))
      holding--
      turns.release()
    })
    await Promise.all(served)
  },
)
