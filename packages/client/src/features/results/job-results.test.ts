/** What a member says to its leader about results, and when. */
import { toBinary } from '@bufbuild/protobuf'
import { ConsumeRequestSchema, EndedAs, SettledAs } from '@millrace/proto'
import { LIMITS, MillraceError, recordInputs } from '@millrace/record'
import { firstValueFrom, map } from 'rxjs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { bytes, type ConnectOptions, type GroupDelivery, type OutgoingRecord, text } from '../../index.ts'
import { ScriptedNode } from '../../testing/scripted-node.ts'

const { DONE, DONE_WITH_RESULTS, FAILED, RETURNED } = SettledAs
const AS_SAID: EndedAs = 0

function setUp(options: ConnectOptions = {}) {
  const node = new ScriptedNode()
  const client = node.connect({ closeTimeoutMs: 100, ...options })
  onTestFinished(() => client.close())
  const jobs = client.topic('jobs', { value: bytes })
  const paid = client.topic('paid', { value: text })
  const started: number[] = []
  const failures: unknown[] = []
  const run = async (locks: number[], handler: (delivery: GroupDelivery<Uint8Array>) => unknown) => {
    const worker = jobs
      .consume({ group: 'g', concurrency: 4, onFailure: error => failures.push(error) })
      .run(({ offset }, delivery) => {
        started.push(offset)
        return handler(delivery)
      })
    await worker.ready
    node.handOut(locks)
    return worker
  }
  const said = () => node.settlements.map(({ offsets, outcome }) => [Number(offsets!.first), outcome])
  return { node, client, jobs, paid, started, failures, run, said }
}

const outcomeOf = (answer: PromiseLike<unknown>): Promise<unknown> => Promise.resolve(answer).catch(error => error)

test('results leave as an urgent settlement of their own, and the key waits for the answer although nobody awaits it', async () => {
  const { node, paid, started, run, said } = setUp()
  const append = ['a', 'b', 'c'].map((value, i) => paid.record({ value, partition: i % 2 }))
  await run([5, 5, 6], delivery => void delivery.ack({ append }))
  await expect.poll(said).toEqual([
    [0, DONE_WITH_RESULTS],
    [2, DONE_WITH_RESULTS],
  ])
  expect(started).toEqual([0, 2])
  expect(node.group.requests.find(({ settlements }) => settlements.length > 0)?.urgent).toBe(true)
  const sets = node.settlements[0]!.results.map(({ topic, topicId, partition, recordSet }) => {
    return [topic, topicId, partition, recordInputs(recordSet).map(({ value }) => text.decode(value as Uint8Array))]
  })
  expect(sets).toEqual([
    ['paid', 1n, 0, ['a', 'c']],
    ['paid', 1n, 1, ['b']],
  ])
  node.end([0], AS_SAID)
  await expect.poll(() => started).toEqual([0, 2, 1])
})

test('while a topic is looked up the leader hears nothing of the job, also after a join, and other keys go on', async () => {
  const { node, paid, started, run, said } = setUp()
  const lookUp = Promise.withResolvers<undefined>()
  node.describing = () => lookUp.promise
  await run(
    [5, 5, 6],
    delivery => void delivery.ack({ append: delivery.record.offset === 0 ? [paid.record({ value: 'a' })] : [] }),
  )
  await expect.poll(said).toEqual([[2, DONE]])
  node.group.send({ events: [{ event: { case: 'left', value: { code: 'NOT_LEADER' } } }] })
  await expect.poll(said).toEqual([
    [2, DONE],
    [2, DONE],
  ])
  node.holds([0, 1])
  lookUp.resolve(undefined)
  await expect.poll(() => said().slice(2)).toEqual([[0, DONE_WITH_RESULTS]])
  expect(started).toEqual([0, 2])
})

test('a new leader gets the same results again', async () => {
  const { node, paid, run } = setUp()
  let answer: unknown = 'none'
  await run([5], async delivery => {
    answer = await outcomeOf(delivery.ack({ append: [paid.record({ value: 'without a key' })] }))
  })
  await expect.poll(() => node.settlements).toHaveLength(1)
  node.group.send({ events: [{ event: { case: 'left', value: { code: 'NOT_LEADER' } } }] })
  await expect.poll(() => node.settlements).toHaveLength(2)
  expect([node.settlements[1], answer]).toEqual([node.settlements[0], 'none'])
  node.holds([])
  node.end([0], AS_SAID)
  await expect.poll(() => answer).toBeUndefined()
})

type Scene = ReturnType<typeof setUp>
const LARGE = 'x'.repeat(800_000)

test.for<[string, string, (scene: Scene) => unknown]>([
  ['no list', 'INVALID_ARGUMENT', ({ paid }) => ({ append: paid.record({ value: 'a' }) })],
  ['a list in place of the options', 'INVALID_ARGUMENT', ({ paid }) => [paid.record({ value: 'a' })]],
  ['a plain object', 'INVALID_ARGUMENT', () => ({ append: [{ topic: 'paid', value: 'a' }] })],
  [
    'a condition',
    'INVALID_ARGUMENT',
    ({ paid }) => ({ append: [paid.record({ value: 'a', expect: { partitionOffset: 0 } })] }),
  ],
  ['a record of another client', 'INVALID_ARGUMENT', () => ({ append: [setUp().paid.record({ value: 'a' })] })],
  [
    'an unknown partition',
    'UNKNOWN_PARTITION',
    ({ paid }) => ({ append: [paid.record({ value: 'a', partition: 4 })] }),
  ],
  [
    'too much for a batch',
    'RECORD_TOO_LARGE',
    ({ paid }) => ({ append: Array(3).fill(paid.record({ value: LARGE })) }),
  ],
  [
    'too much together',
    'RECORD_TOO_LARGE',
    ({ paid }) => ({ append: [0, 1, 2].map(partition => paid.record({ value: LARGE, partition })) }),
  ],
  [
    'too many partitions',
    'RECORD_TOO_LARGE',
    ({ client }) => ({
      append: Array.from({ length: LIMITS.resultPartitionsMax + 1 }, (_, i) =>
        client.topic(`t${i}`, { value: text }).record({ value: 'a' }),
      ),
    }),
  ],
  [
    'an unknown topic',
    'UNKNOWN_TOPIC',
    ({ node, paid }) => {
      node.describing = () => new MillraceError('UNKNOWN_TOPIC', 'there is no topic paid')
      return { append: [paid.record({ value: 'a' })] }
    },
  ],
  [
    'a node of an earlier version',
    'UNSUPPORTED',
    ({ node, paid }) => {
      node.featureLevel = 0
      return { append: [paid.record({ value: 'a' })] }
    },
  ],
])('with %s the job fails, its key waits, and everybody is told: %s', async ([, code, optionsOf]) => {
  const scene = setUp()
  const { node, started, failures, run, said } = scene
  let answer: PromiseLike<unknown> | undefined
  await run([5, 5], delivery => {
    answer = delivery.ack(optionsOf(scene) as never)
  })
  await expect.poll(said).toEqual([[0, FAILED]])
  await expect.poll(() => failures).toMatchObject([{ code, outcome: 'not_stored' }])
  expect(node.settlements[0]).toMatchObject({ error: (failures[0] as Error).message, results: [] })
  node.end([1], EndedAs.TAKEN)
  node.end([0], AS_SAID)
  expect([await outcomeOf(answer!), started]).toEqual([failures[0], [0]])
})

test.for(['awaits', 'catches', 'does not await'] as const)(
  'a refusal reaches onFailure once when the handler %s',
  async how => {
    const { node, paid, failures, run, said } = setUp()
    const worker = await run([5], delivery => {
      const answer = delivery.ack({ append: [paid.record({ value: 'a' })] })
      return how === 'awaits' ? answer : how === 'catches' ? outcomeOf(answer) : undefined
    })
    await expect.poll(said).toHaveLength(1)
    node.end([0], EndedAs.REFUSED, new MillraceError('PERMISSION_DENIED', 'may not append to paid'))
    await worker.stop()
    expect(failures).toMatchObject([{ code: 'PERMISSION_DENIED', message: 'may not append to paid' }])
    expect(said()).toEqual([[0, DONE_WITH_RESULTS]])
  },
)

test.for([
  [EndedAs.IN_DOUBT, 'unknown'],
  [EndedAs.TAKEN, 'not_stored'],
] as const)('an end as %i rejects with the outcome %s', async ([endedAs, outcome]) => {
  const { node, paid, failures, run, said } = setUp()
  await run([5], delivery => delivery.ack({ append: [paid.record({ value: 'a' })] }))
  await expect.poll(said).toHaveLength(1)
  node.end([0], endedAs)
  await expect.poll(() => failures).toMatchObject([{ code: 'RECORD_TAKEN_BACK', outcome }])
})

test('results for a record that is settled already are refused', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  const { node, paid, run, said } = setUp()
  const late = Promise.withResolvers<GroupDelivery<Uint8Array>>()
  await run([5], late.resolve)
  const answer = outcomeOf((await late.promise).ack({ append: [paid.record({ value: 'a' })] }))
  await expect.poll(said).toEqual([[0, DONE]])
  node.end([0], AS_SAID)
  expect(await answer).toMatchObject({ code: 'INVALID_ARGUMENT', message: expect.stringContaining('settled before') })
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('settled before'), 'MillraceWarning')
})

test('a worker that is stopped during the look-up gives back the rest, and leaves when its results are answered', async () => {
  const { node, paid, started, run, said } = setUp({ closeTimeoutMs: 60_000 })
  const lookUp = Promise.withResolvers<undefined>()
  node.describing = () => lookUp.promise
  const worker = await run([5, 5], delivery => void delivery.ack({ append: [paid.record({ value: 'a' })] }))
  await expect.poll(() => started).toEqual([0])
  const stopped = worker.stop()
  await expect.poll(said).toEqual([[1, RETURNED]])
  node.end([1], AS_SAID)
  lookUp.resolve(undefined)
  await expect.poll(said).toEqual([
    [1, RETURNED],
    [0, DONE_WITH_RESULTS],
  ])
  expect(node.group.requests.some(({ leave }) => leave)).toBe(false)
  node.end([0], AS_SAID)
  await stopped
})

test('a subscription that ends with its first delivery still sends the results', async () => {
  const { node, jobs, paid, said } = setUp({ closeTimeoutMs: 60_000 })
  const deliveries = jobs.consume({ group: 'g' })
  const answer = firstValueFrom(
    deliveries.pipe(map(delivery => delivery.ack({ append: [paid.record({ value: 'a' })] }))),
  )
  await deliveries.ready
  node.handOut([5])
  await expect.poll(said).toEqual([[0, DONE_WITH_RESULTS]])
  node.end([0], AS_SAID)
  await answer
})

test('large results leave in several messages, and no job begins while 8 MiB of them are unanswered', {
  tags: ['slow'],
}, async () => {
  const { node, paid, started, run, said } = setUp()
  const append: OutgoingRecord[] = [paid.record({ value: LARGE })]
  await run(Array(12).fill(0), delivery => void delivery.ack({ append }))
  await expect.poll(said).toHaveLength(11)
  expect(started).toHaveLength(11)
  const sizes = node.group.requests.map(request => toBinary(ConsumeRequestSchema, request).length)
  expect(Math.max(...sizes)).toBeLessThan(LIMITS.resultBytesMax)
  node.end([0], AS_SAID)
  await expect.poll(() => said().map(([offset]) => offset)).toEqual(Array.from({ length: 12 }, (_, offset) => offset))
})
