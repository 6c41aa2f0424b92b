/** Python's `splitlines` and other readers also cut lines at characters that JSON allows in strings. */
import { startBroker } from '@millrace/broker'
import { connect, json, text } from '@millrace/client'
import { expect, it } from 'vitest'
import { runMillrace } from '../base/testkit.ts'

const TEXT = 'a\u0085b\u2028c\u2029d'
const ESCAPED = 'a\\u0085b\\u2028c\\u2029d'

it('JSON lines of nodes and of the command escape the line separators of Unicode', async () => {
  await using broker = await startBroker({ topics: { t: { keys: true, partitions: 1 } } })
  await using client = connect(broker)
  const topic = client.topic('t', { value: json() })
  await topic.append({ key: TEXT, value: { [TEXT]: TEXT }, headers: { note: TEXT } })
  for (const value of TEXT) await client.topic('t', { value: text }).append({ value })
  await topic.stream('s\u2028').close(TEXT)
  const get = async (path: string, accept = '*/*') =>
    (await fetch(`${broker.url}/v1/${path}`, { headers: { accept } })).text()
  const run = async (line: string) => (await runMillrace([...line.split(' '), '--url', broker.url])).stdout

  for (const [output, expected] of [
    [await get('topics/t/records'), `"key":"${ESCAPED}","value":{"${ESCAPED}":"${ESCAPED}"}`],
    [await get('topics/t/records', 'text/event-stream'), ESCAPED],
    [await get(`topics/t/latest?key=no${TEXT}`), ESCAPED],
    [await get('streams/t/s\u2028?offset=-1&live=sse'), ESCAPED],
    [await run('tail t --from earliest --json'), ESCAPED],
    [await run('streams tail t s\u2028'), ESCAPED],
    [await run('streams list t --json'), 's\\u2028'],
    [await run('streams describe t s\u2028 --json'), 's\\u2028'],
  ] as const) {
    expect.soft(output).toContain(expected)
    expect.soft(output).not.toMatch(/[\u0085\u2028\u2029]/)
  }
})
