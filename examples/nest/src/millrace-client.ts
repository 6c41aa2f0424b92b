/** Appends events to topics: `emit('orders', { key: 'c-42', value: order })`. */
import { ClientProxy, type ReadPacket } from '@nestjs/microservices'
import { type AppendInput, type Client, type ConnectOptions, connect, json } from 'millrace'

export class MillraceClient extends ClientProxy {
  readonly #client: Client

  constructor(urls: readonly string[], options: ConnectOptions = {}) {
    super()
    this.#client = connect(urls, options)
  }

  /** Appends connect when they need to. */
  override async connect(): Promise<void> {}

  override close(): Promise<void> {
    return this.#client.close()
  }

  /** Nest calls this hook last, so handlers and HTTP requests can append until they have finished. */
  onApplicationShutdown(): Promise<void> {
    return this.close()
  }

  override unwrap<T = Client>(): T {
    return this.#client as T
  }

  protected override async dispatchEvent<T>({ pattern, data }: ReadPacket<AppendInput<unknown>>): Promise<T> {
    return (await this.#client.topic(pattern, { value: json<unknown>() }).append(data)) as T
  }

  protected override publish(): never {
    throw new Error('a topic gives no answers: use emit')
  }
}
