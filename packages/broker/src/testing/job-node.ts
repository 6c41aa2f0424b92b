/** Jobs with results over HTTP, and transfers that a test can hold up. */
import { ResultService } from '@millrace/proto'
import { type FlowName, MillraceError } from '@millrace/record'
import { expect, vi } from 'vitest'
import type { BrokerContext } from '../core/cluster/broker-context.ts'

export class JobNode {
  readonly #url: string
  readonly #context: BrokerContext

  constructor({ url, context }: { readonly url: string; readonly context: BrokerContext }) {
    this.#url = url
    this.#context = context
  }

  /** @param path below `/v1/topics` */
  async call<T>(method: string, path: string, body?: unknown): Promise<T> {
    const init = { method, ...(body !== undefined && { body: JSON.stringify(body) }) }
    const response = await fetch(`${this.#url}/v1/topics${path}`, init)
    expect(response.ok, await response.clone().text()).toBe(true)
    return (response.status === 204 ? {} : await response.json()) as T
  }

  /** With one partition each. */
  async createTopics(...names: readonly string[]): Promise<void> {
    for (const name of names) await this.call('POST', '', { name, partitions: 1 })
  }

  /** Has the group `work` do the next job of a topic. @param to the topic that gets one result */
  async doJob(topic: string, to?: string, partOf?: FlowName): Promise<void> {
    const group = `/${topic}/groups/work`
    const { records } = await this.call<{ records: { receipt: string }[] }>('POST', `${group}/take?max=1&waitMs=10000`)
    const { receipt } = records[0]!
    const ack = [to === undefined ? receipt : { receipt, append: [{ topic: to, value: 'result', partOf }] }]
    expect(await this.call('POST', `${group}/settle`, { ack })).toMatchObject({ settled: 1 })
  }

  /** Appends a job and does it. */
  async newResult(topic: string, to: string): Promise<void> {
    await this.call('POST', `/${topic}/records`, 'job')
    await this.doJob(topic, to)
  }

  /** Makes all transfers fail. @returns what ends that */
  holdTransfers(): () => void {
    const refusal = new MillraceError('NO_LEADER', 'held up by the test')
    const spy = vi.spyOn(this.#context.topics.peers, 'transfer').mockRejectedValue(refusal)
    return () => spy.mockRestore()
  }

  /** Resolves when all outboxes of the node are empty. */
  async delivered(): Promise<void> {
    const waiting = () => this.#context.topics.results.progress().filter(({ records }) => records > 0)
    await expect.poll(waiting, { timeout: 20_000 }).toEqual([])
  }

  /** Ids of the topics that depend on this one. */
  async receivers(topic: string): Promise<readonly bigint[]> {
    return (await this.#context.call(ResultService.method.describeOutbox, { topic, withReceivers: true })).receivers
  }

  /** High watermark of the topic's first partition. */
  records(topic: string): number {
    return this.#context.topics.partition(topic, 0)!.core.highWatermark
  }
}
