import { expect, test } from 'vitest'
import { loadConfig } from './load-config.ts'
import { readStreamsMax } from './read-streams-max.ts'

test.each([
  [{ 'limits.heldBytesMax': '64MiB' }, 4_096],
  [{ 'limits.heldBytesMax': '256MiB' }, 8_192],
  [{ 'limits.heldBytesMax': '4GiB' }, 16_384],
  [{ 'limits.heldBytesMax': '64MiB', 'limits.readStreamsMax': 50_000 }, 50_000],
])('%o allows %i reads', (flags, max) => {
  expect(readStreamsMax(loadConfig({ flags }).limits)).toBe(max)
})
