/**
 * OpenTelemetry tracing: one span per append call, propagated in record headers, and one span per handler call of a
 * worker. Names follow the messaging semantic conventions, which are still in development, so they may change.
 */
import { checkOptions } from '@millrace/record'
import {
  type Attributes,
  context,
  propagation,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  type TextMapGetter,
  type Tracer,
  trace,
} from '@opentelemetry/api'
import type { HandledRecord, Tracing } from './base/tracing.ts'

export type { HandledRecord, SentRecords, Tracing } from './base/tracing.ts'

const utf8 = new TextEncoder()
const text = new TextDecoder()

/**
 * Reads trace headers. Repeated headers such as `baggage` are returned last first, so that the last one wins, as in
 * Kafka.
 */
const headerGetter: TextMapGetter<HandledRecord['headers']> = {
  keys: headers => headers.map(({ name }) => name),
  get(headers, key) {
    const values = headers.filter(({ name }) => name === key).map(({ value }) => text.decode(value))
    return values.length > 1 ? values.reverse() : values[0]
  },
}

/**
 * Creates OpenTelemetry hooks for the `tracing` option of `connect`.
 *
 * @example
 * const client = connect('http://127.0.0.1:7070', { tracing: openTelemetry() })
 * @param options `tracer` defaults to a tracer from the registered provider
 */
export function openTelemetry(options: { readonly tracer?: Tracer | undefined } = {}): Tracing {
  checkOptions('openTelemetry()', options, ['tracer'])
  const { tracer = trace.getTracer('millrace') } = options
  return {
    send({ topic, count }, send) {
      // Appends outside an active span are not traced.
      if (trace.getActiveSpan() === undefined) return send([])
      const attributes = { ...about(topic, 'send'), 'messaging.batch.message_count': count }
      const span = tracer.startSpan(`send ${topic}`, { kind: SpanKind.PRODUCER, attributes })
      const within = trace.setSpan(context.active(), span)
      const carrier: Record<string, string> = {}
      propagation.inject(within, carrier)
      const headers = Object.entries(carrier).map(([name, value]) => ({ name, value: utf8.encode(value) }))
      return context.with(within, () => ended(span, () => send(headers)))
    },
    handle({ topic, group, partition, headers }, handle) {
      const sent = propagation.extract(ROOT_CONTEXT, headers, headerGetter)
      const sender = trace.getSpanContext(sent)
      const attributes = {
        ...about(topic, 'process'),
        'messaging.consumer.group.name': group,
        'messaging.destination.partition.id': String(partition),
      }
      const links = sender === undefined ? [] : [{ context: sender }]
      const span = tracer.startSpan(`process ${topic}`, { kind: SpanKind.CONSUMER, attributes, links }, sent)
      return context.with(trace.setSpan(sent, span), () => ended(span, handle))
    },
  }
}

function about(topic: string, operation: 'send' | 'process'): Attributes {
  return {
    'messaging.system': 'millrace',
    'messaging.operation.name': operation,
    'messaging.operation.type': operation,
    'messaging.destination.name': topic,
  }
}

/** Calls `run`, and ends the span when it returns or throws, or when its promise settles. */
function ended<R>(span: Span, run: () => R): R {
  let result: R
  try {
    result = run()
  } catch (error) {
    endFailed(span, error)
    throw error
  }
  if (!isPromise(result)) {
    span.end()
    return result
  }
  return result.then(
    value => {
      span.end()
      return value
    },
    (error: unknown) => {
      endFailed(span, error)
      throw error
    },
  ) as R
}

function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | null | undefined)?.then === 'function'
}

function endFailed(span: Span, error: unknown): void {
  const { code, name, message } = (error instanceof Error ? error : { name: typeof error, message: String(error) }) as {
    readonly code?: unknown
    readonly name: string
    readonly message: string
  }
  span.setAttribute('error.type', typeof code === 'string' ? code : name)
  span.setStatus({ code: SpanStatusCode.ERROR, message })
  span.end()
}
