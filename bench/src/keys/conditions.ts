/** The node's processor time for each append under a condition, with many calls at a time, each for another key. */
import { MillraceError } from '@millrace/client'
import { figure } from '../catch-up/promises.ts'
import { grouped } from '../statistics.ts'
import { microseconds } from './appends.ts'
import { inFlight, keyOf, VALUE } from './load.ts'
import type { MeasuredNode } from './measured-node.ts'

/** `keys`: more than the index keeps in memory, so that conditions on offsets reach its tables. */
const SIZES = { full: { turns: 3, keys: 80_000 }, quick: { turns: 1, keys: 4_000 } }
const CALLS_AT_ONCE = 2_000
const WARM_UP_SHARE = 0.25
const REFUSED_ONE_IN = 100

export async function measureConditions(node: MeasuredNode, size: keyof typeof SIZES): Promise<void> {
  const { turns, keys } = SIZES[size]
  const load = `${grouped(keys)} keys, ${grouped(CALLS_AT_ONCE)} calls at a time`
  process.stdout.write(`\nconditions: ${load}; processor time of the node for each, median (range) of ${turns}\n`)
  await measureTurn(node, 'warm-up', keys * WARM_UP_SHARE)
  const all: Record<string, number>[] = []
  for (let turn = 0; turn < turns; turn++) all.push(await measureTurn(node, `conditions-${turn}`, keys))
  for (const name of Object.keys(all[0]!)) figure(name, microseconds(all.map(turn => turn[name]!)))
}

/** Appends to each key of a new topic four times. @returns µs for each call, by the kind of condition */
async function measureTurn(node: MeasuredNode, name: string, keys: number): Promise<Record<string, number>> {
  const topic = await node.createTopic(name, true)
  const newest = new Float64Array(keys)
  const append = async (key: number, keyOffset?: number | 'none'): Promise<void> => {
    const expect = keyOffset === undefined ? undefined : { keyOffset }
    newest[key] = (await topic.append({ key: keyOf(key), value: VALUE, expect })).offset
  }
  const measure = (call: (key: number) => Promise<void>): Promise<number> =>
    node.microsecondsEach(keys, () => inFlight({ count: keys, atOnce: CALLS_AT_ONCE, signal: node.signal }, call))

  const absent = await measure(key => append(key, 'none'))
  const outdated = newest.slice()
  const plain = await measure(key => append(key))
  const offset = await measure(key => append(key, newest[key]))
  const someRefused = await measure(key =>
    key % REFUSED_ONE_IN === 0 ? refused(append(key, outdated[key])) : append(key, newest[key]),
  )
  await node.client.topics.delete(name)
  return {
    'without a condition': plain,
    "under 'none'": absent,
    'under an offset': offset,
    'under an offset, 1 % refused': someRefused,
  }
}

async function refused(append: Promise<void>): Promise<void> {
  try {
    await append
  } catch (error) {
    if (error instanceof MillraceError && error.code === 'EXPECTATION_FAILED') return
    throw error
  }
  throw new Error('a record was stored although its condition did not hold')
}
