/** The idempotent producers that write sessions. Each repeats a number until it is answered, and throws if it is refused. */
import { DurableStream, IdempotentProducer } from '@durable-streams/client'
import { assertOk, type Balancer, pathOf } from './balancer.ts'
import { bodyOf, bytesOf, type ContentType } from './chunks.ts'

export interface Writer {
  /** Resolves when all chunks are acknowledged. */
  append(chunks: readonly string[]): Promise<void>
  close(lastChunk: string | undefined): Promise<void>
}

export interface WriterSetup {
  readonly balancer: Balancer
  readonly name: string
  readonly type: ContentType
}

/** The same in all sessions: the numbers of one stream must not count in another one, or in its fork. */
const PRODUCER_ID = 'writer'

export const WRITERS: readonly ((setup: WriterSetup) => Writer)[] = [batchingWriter, pipeliningWriter, officialWriter]

/** Sends one request at a time, with all chunks in it. */
function batchingWriter(setup: WriterSetup): Writer {
  let sequence = 0
  return {
    append: chunks => store(setup, sequence++, chunks),
    close: lastChunk => store(setup, sequence++, lastChunk === undefined ? [] : [lastChunk], true),
  }
}

/** Sends a request for each chunk, all at once and to different nodes, so that they overtake each other. */
function pipeliningWriter(setup: WriterSetup): Writer {
  let sequence = 0
  const storeBehind = async (previous: Promise<void>, number: number, chunk: string): Promise<void> => {
    const [response] = await Promise.all([post(setup, number, [chunk]), previous])
    // Once the previous number is acknowledged, a gap means that it was lost.
    if (response.headers.has('producer-expected-seq')) await store(setup, number, [chunk])
    else await assertOk(response, `append ${number}`)
  }
  return {
    append: chunks => chunks.reduce((previous, chunk) => storeBehind(previous, sequence++, chunk), Promise.resolve()),
    close: lastChunk => store(setup, sequence++, lastChunk === undefined ? [] : [lastChunk], true),
  }
}

/** The protocol's own producer. It gives up at the first broken connection, so its `fetch` does the repeating. */
function officialWriter({ balancer, name, type }: WriterSetup): Writer {
  const errors: Error[] = []
  const stream = new DurableStream({ url: balancer.urls[0] + pathOf(name), contentType: type })
  const producer = new IdempotentProducer(stream, PRODUCER_ID, {
    // Some batches have several chunks, and some appends several batches.
    maxBatchBytes: 100,
    onError: error => errors.push(error),
    fetch: (_url, init) => {
      const { headers, body } = init as { headers: Record<string, string>; body?: string | Uint8Array }
      return balancer.send(name, { method: 'POST', headers, body: body ?? '' })
    },
  })
  return {
    async append(chunks) {
      for (const chunk of chunks) producer.append(bytesOf(type, chunk))
      await producer.flush()
      if (errors.length > 0) throw errors[0]
    },
    async close(lastChunk) {
      await producer.close(lastChunk === undefined ? undefined : bytesOf(type, lastChunk))
    },
  }
}

async function store(setup: WriterSetup, sequence: number, chunks: readonly string[], closes = false): Promise<void> {
  await assertOk(await post(setup, sequence, chunks, closes), `append ${sequence}`)
}

function post(setup: WriterSetup, sequence: number, chunks: readonly string[], closes = false): Promise<Response> {
  const headers = {
    'content-type': setup.type,
    'producer-id': PRODUCER_ID,
    'producer-epoch': '0',
    'producer-seq': String(sequence),
    ...(closes && { 'stream-closed': 'true' }),
  }
  const body = chunks.length === 0 ? '' : bodyOf(setup.type, chunks)
  return setup.balancer.send(setup.name, { method: 'POST', headers, body })
}
