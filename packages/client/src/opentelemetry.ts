/**
 * Traces by OpenTelemetry: a span for each call that appends, whose context travels in the headers of its records, and one for
 * each run of a worker's handler. Names follow the conventions for messaging, which are in development and may change, and
 * these spans with them.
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

/** A name may repeat, as that of `baggage`. Where only one counts, it is the last one, as with Kafka's headers. */
const headerGetter: TextMapGetter<HandledRecord['headers']> = {
  keys: headers => headers.map(({ name }) => name),
  get(headers, key) {
    const values = headers.filter(({ name }) => name === key).map(({ value }) => text.decode(value))
    return values.length > 1 ? values.reverse() : values[0]
  },
}

/**
 * For the option `tracing` of `connect`.
 *
 * @example
 * const client = connect('http://127.0.0.1:7070', { tracing: openTelemetry() })
 * @param options `tracer`: default is one of the registered provider
 */
export function openTelemetry(options: { readonly tracer?: Tracer | undefined } = {}): Tracing {
  checkOptions('openTelemetry()', options, ['tracer'])
  const { tracer = trace.getTracer('millrace') } = options
  return {
    send({ topic, count }, send) {
      // Nobody follows what happens here.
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

/** Ends the span with what `run` does: when its promise is settled, if it returns one. */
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
