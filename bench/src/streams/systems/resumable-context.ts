/** What one process of an application has of `resumable-stream`: two connections to Redis, and the library's context. */
import { importPeer } from '../../peers/peer-module.ts'

export interface ResumableContext {
  createNewResumableStream(id: string, make: () => ReadableStream<string>): Promise<ReadableStream<string>>
  /** Undefined for an unknown stream, null for one that has ended. */
  resumeExistingStream(id: string): Promise<ReadableStream<string> | null | undefined>
}

interface RedisClient {
  connect(): Promise<unknown>
  /** Waits for the commands that are under way. */
  close(): Promise<unknown>
}

interface RedisModule {
  createClient(options: { url: string }): RedisClient
}

interface ResumableModule {
  createResumableStreamContext(options: {
    waitUntil: null
    publisher: RedisClient
    subscriber: RedisClient
  }): ResumableContext
}

/** @param stack takes the connections */
export async function openResumableContext(
  modules: string,
  redisPort: number,
  stack: AsyncDisposableStack,
): Promise<ResumableContext> {
  const { createClient } = await importPeer<RedisModule>(modules, 'redis')
  const { createResumableStreamContext } = await importPeer<ResumableModule>(modules, 'resumable-stream')
  const connect = async (): Promise<RedisClient> => {
    const client = createClient({ url: `redis://127.0.0.1:${redisPort}` })
    await client.connect()
    return stack.adopt(client, () => client.close().then(() => undefined))
  }
  return createResumableStreamContext({ waitUntil: null, publisher: await connect(), subscriber: await connect() })
}
