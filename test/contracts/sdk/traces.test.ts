/** One trace leads from an HTTP request through a record to its handler. */
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, json } from '@millrace/client'
import { openTelemetry } from '@millrace/client/opentelemetry'
import { context, propagation, trace } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { W3CTraceContextPropagator } from '@opentelemetry/core'
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  type ReadableSpan,
  SimpleSpanProcessor,
} from '@opentelemetry/sdk-trace-base'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest'

const exporter = new InMemorySpanExporter()
const tracer = () => trace.getTracer('shop')
let broker: Broker
let client: Client

beforeAll(() => {
  trace.setGlobalTracerProvider(new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }))
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
  propagation.setGlobalPropagator(new W3CTraceContextPropagator())
})
afterAll(() => {
  for (const api of [trace, context, propagation]) api.disable()
})
beforeEach(async () => {
  broker = await startBroker({ topics: { orders: { partitions: 1 } } })
  client = connect(broker, { tracing: openTelemetry() })
})
afterEach(async () => {
  await client.close()
  await broker.close()
  exporter.reset()
})

const named = (name: string): readonly ReadableSpan[] => exporter.getFinishedSpans().filter(span => span.name === name)

test('from a request through a record to its handler, and what that does', async () => {
  const orders = client.topic('orders', { value: json<number>() })
  await using _ = orders.consume({ group: 'billing' }).run(() => tracer().startSpan('charge').end())
  const server = createServer((request, response) =>
    tracer().startActiveSpan(`${request.method} ${request.url}`, async span => {
      await orders.append({ value: 12 })
      span.end()
      response.end()
    }),
  )
  await new Promise<void>(resolve => void server.listen(0, '127.0.0.1', resolve))
  await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/orders`, { method: 'POST' })
  server.close()
  await expect.poll(() => named('process orders')).toHaveLength(1)
  const spans = ['POST /orders', 'send orders', 'process orders', 'charge'].map(name => named(name)[0]!)
  expect(new Set(spans.map(span => span.spanContext().traceId)).size).toBe(1)
  const ids = spans.map(span => span.spanContext().spanId)
  expect(spans.map(span => span.parentSpanContext?.spanId)).toEqual([undefined, ...ids.slice(0, 3)])
  expect(spans[1]!.attributes).toMatchObject({
    'messaging.destination.name': 'orders',
    'messaging.batch.message_count': 1,
  })
  expect(spans[2]).toMatchObject({
    attributes: { 'messaging.consumer.group.name': 'billing', 'messaging.destination.partition.id': '0' },
    links: [{ context: { spanId: ids[1] } }],
  })
})

test('results and appendAll have a span for each topic, side by side, which their records name', async () => {
  for (const name of ['paid', 'mails']) await client.topics.create(name, { partitions: 1 })
  const [orders, paid, mails] = ['orders', 'paid', 'mails'].map(name => client.topic(name, { value: json<number>() }))
  const records = [paid!.record({ value: 1 }), mails!.record({ value: 2 }), paid!.record({ value: 3 })]
  await using _ = orders!.consume({ group: 'billing' }).run((_, delivery) => void delivery.ack({ append: records }))
  await orders!.append({ value: 1 })
  await expect.poll(() => named('send mails')).toHaveLength(1)
  await tracer().startActiveSpan('import', span => client.appendAll(records).finally(() => span.end()))
  const parents = [named('process orders')[0]!, named('import')[0]!].map(span => span.spanContext().spanId)
  for (const [topic, count] of [
    [paid!, 2],
    [mails!, 1],
  ] as const) {
    const spans = named(`send ${topic.name}`)
    expect(spans.map(span => span.parentSpanContext?.spanId)).toEqual(parents)
    expect(spans.map(span => span.attributes['messaging.batch.message_count'])).toEqual([count, count])
    const senders: (string | undefined)[] = []
    for await (const { records } of topic.read({ from: 'earliest' }))
      for (const record of records) senders.push(record.header('traceparent')?.split('-')[2])
    expect(senders).toEqual(spans.flatMap(span => Array(count).fill(span.spanContext().spanId)))
  }
})

test('failures say what kind they are, and change nothing', async () => {
  const orders = client.topic('orders', { value: json<number>() })
  const failure = new TypeError('no price')
  const failures: unknown[] = []
  const fail = (): never => {
    throw failure
  }
  await using _ = orders.consume({ group: 'billing', onFailure: error => failures.push(error) }).run(fail)
  await tracer().startActiveSpan('import', async span => {
    await orders.appendMany([{ value: 1 }])
    await expect(orders.append({ value: 1, partition: 7 })).rejects.toThrow(
      expect.objectContaining({ code: 'UNKNOWN_PARTITION' }),
    )
    span.end()
  })
  await expect.poll(() => failures).toEqual([failure])
  expect(named('send orders').map(({ attributes }) => attributes['error.type'])).toEqual([
    undefined,
    'UNKNOWN_PARTITION',
  ])
  expect(named('process orders')[0]).toMatchObject({
    attributes: { 'error.type': 'TypeError' },
    status: { message: 'no price' },
  })
})

test('headers of one name all reach the propagator, the last one first', async () => {
  const orders = client.topic('orders', { value: json<number>() })
  const carried: unknown[] = []
  using _spy = vi.spyOn(propagation, 'extract').mockImplementation((into, carrier, getter) => {
    carried.push(...['baggage', 'trace', 'other'].map(name => getter!.get(carrier, name)))
    return into
  })
  const headers = [
    ['baggage', 'a=1'],
    ['trace', '7'],
    ['baggage', 'b=2'],
  ] as const
  await using _ = orders.consume({ group: 'billing' }).run(() => {})
  await orders.append({ value: 1, headers })
  await expect.poll(() => carried).toEqual([['b=2', 'a=1'], '7', undefined])
})

test('without an active span records get no headers, and those that are there stay', async () => {
  const orders = client.topic('orders', { value: json<number>() })
  await orders.append({ value: 1 })
  const headers = { traceparent: '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01' }
  await tracer().startActiveSpan('copy', async span => {
    await orders.append({ value: 2, headers })
    span.end()
  })
  const found: (string | undefined)[] = []
  for await (const { records } of orders.read({ from: 'earliest' }))
    for (const record of records) found.push(record.header('traceparent'))
  expect(found).toEqual([undefined, headers.traceparent])
})

test('what is no tracing is refused', () => {
  expect(() => connect(broker, { tracing: {} as never })).toThrow(/option tracing: must be openTelemetry/)
})
