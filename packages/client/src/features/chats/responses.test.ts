import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { eventResponse } from './responses.ts'

test.for(['aborts its request', 'cancels the body'])(
  'the source ends when a caller that has stopped reading %s',
  async how => {
    const left = new AbortController()
    let [sent, hasEnded] = [0, false]
    const { body } = eventResponse(new Request('http://localhost/', { signal: left.signal }), async function* () {
      try {
        for (;;) yield sent++
      } finally {
        hasEnded = true
      }
    })
    const reader = body!.getReader()
    for (let reads = 0; reads < 3; reads++) await reader.read()
    await setImmediate()
    expect(sent).toBeLessThan(5)
    if (how === 'aborts its request') left.abort()
    else await reader.cancel()
    await expect.poll(() => hasEnded).toBe(true)
  },
)

test('a failure of the source breaks the response instead of ending it', async () => {
  const response = eventResponse(new Request('http://localhost/'), async function* () {
    yield 1
    throw new Error('lost')
  })
  await expect(response.text()).rejects.toThrow('lost')
})
