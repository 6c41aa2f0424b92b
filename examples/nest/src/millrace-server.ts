/**
 * A transport for NestJS: the handler of `@EventPattern('orders')` gets the records of the topic `orders`, as a member of
 * a consumer group. A record is done when its handler is. One that throws has failed, and its record comes again.
 */
import type { DynamicModule, Type } from '@nestjs/common'
import { BaseRpcContext, type CustomTransportStrategy, type MessageHandler, Server } from '@nestjs/microservices'
import {
  type Client,
  type ConnectOptions,
  connect,
  type GroupDelivery,
  type GroupWorker,
  json,
  type ReceivedRecord,
} from 'millrace'
import { lastValueFrom } from 'rxjs'

export interface MillraceServerOptions {
  readonly urls: readonly string[]
  /** Such as a token. With `closeTimeoutMs`, how long `close` waits for handlers. */
  readonly client?: ConnectOptions
  readonly group: string
  /** Handlers of one pattern at a time. Default: 1. */
  readonly concurrency?: number
}

/** What a handler gets as `@Ctx()`. */
export class MillraceContext extends BaseRpcContext<[GroupDelivery<unknown>]> {
  /** Its `record` has key and headers. Its `signal` fires when the record was given to another member. */
  get delivery(): GroupDelivery<unknown> {
    return this.args[0]
  }
}

export class MillraceServer extends Server implements CustomTransportStrategy {
  override readonly transportId: symbol = Symbol('millrace')
  readonly #options: MillraceServerOptions
  readonly #client: Client
  #workers: readonly GroupWorker[] = []

  constructor(options: MillraceServerOptions) {
    super()
    this.#options = options
    this.#client = connect(options.urls, options.client)
  }

  /** Resolves after `close`, and rejects when a topic or the group was deleted. */
  get finished(): Promise<unknown> {
    return Promise.all(this.#workers.map(({ finished }) => finished))
  }

  /**
   * Wraps the application's module for `NestFactory`, so that running handlers finish before any provider is destroyed.
   *
   * Nest closes a transport only after every `onModuleDestroy`, when a handler's database may be closed already. It calls
   * these hooks one module at a time, beginning with the root, so this root has no other provider.
   */
  rootModule(appModule: Type | DynamicModule): DynamicModule {
    return {
      module: class MillraceRootModule {},
      imports: [appModule],
      providers: [{ provide: Symbol('shutdown'), useValue: { onModuleDestroy: () => this.close() } }],
    }
  }

  override listen(callback: (error?: unknown) => void): void {
    try {
      this.#workers = [...this.messageHandlers].map(([pattern, handler]) => this.#consume(pattern, handler))
      callback()
    } catch (error) {
      callback(error)
    }
  }

  /** Waits for running handlers. Other members get the rest. */
  override close(): Promise<void> {
    return this.#client.close()
  }

  override on(event: string): never {
    throw new Error(`there is no event ${event}: use unwrap().status$`)
  }

  override unwrap<T = Client>(): T {
    return this.#client as T
  }

  #consume(pattern: string, handler: MessageHandler): GroupWorker {
    if (!handler.isEventHandler) throw new Error(`${pattern}: a topic has events only, so use @EventPattern`)
    const { group, concurrency = 1 } = this.#options
    const topic = this.#client.topic(pattern, { value: json<unknown>() })
    const onFailure = (error: unknown): void => this.logger.error(error)
    return topic.consume({ group }).run((...args) => this.#handle(handler, ...args), { concurrency, onFailure })
  }

  async #handle(
    handler: MessageHandler,
    { value }: ReceivedRecord<unknown>,
    delivery: GroupDelivery<unknown>,
  ): Promise<void> {
    const result = handler(value, new MillraceContext([delivery]))
    await lastValueFrom(this.transformToObservable(result), { defaultValue: undefined })
  }
}
