/** Writes JSON streams by the Durable Streams protocol, on kept connections. Its requests go to the servers in turn. */
import { Agent, request } from 'node:http'
import { text } from 'node:stream/consumers'
import type { Session } from './system.ts'

const JSON_TYPE = { 'content-type': 'application/json' }
/** With a timeout, the agent drops an idle connection before the time at which its server has said it would. */
const IDLE_MS = 30_000

export class ProtocolWriter implements Disposable {
  readonly #agent = new Agent({ keepAlive: true, timeout: IDLE_MS })
  readonly #servers: readonly URL[]
  readonly #path: string
  #requests = 0

  /** @param path below which the streams are */
  constructor(urls: readonly string[], path: string) {
    this.#servers = urls.map(url => new URL(url))
    this.#path = path
  }

  create(name: string): Promise<void> {
    return this.#call('PUT', name, JSON_TYPE, '')
  }

  /** @param number chooses the server of its reader */
  async createSession(name: string, number: number): Promise<Session> {
    await this.create(name)
    return {
      readUrl: `${this.#servers[number % this.#servers.length]!.origin}${this.#path}/${name}`,
      append: chunk => this.#call('POST', name, JSON_TYPE, JSON.stringify(chunk)),
      close: () => this.#call('POST', name, { 'stream-closed': 'true' }, ''),
    }
  }

  [Symbol.dispose](): void {
    this.#agent.destroy()
  }

  #call(method: string, name: string, headers: Readonly<Record<string, string>>, body: string): Promise<void> {
    const { hostname, port } = this.#servers[this.#requests++ % this.#servers.length]!
    const path = `${this.#path}/${name}`
    return new Promise((resolve, reject) => {
      const fail = (why: string): void => reject(new Error(`${method} ${path}: ${why}`))
      request({ agent: this.#agent, hostname, port, method, path, headers }, response => {
        const { statusCode = 0 } = response
        if (statusCode < 300) response.on('end', resolve).on('error', reject).resume()
        else text(response).then(answer => fail(`${statusCode} ${answer}`), reject)
      })
        .on('error', error => fail(error.message))
        .end(body)
    })
  }
}
