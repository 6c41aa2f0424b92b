/** The examples of the SDK reference are fragments from docstrings, so they are compiled instead of run. */
import { spawnSync } from 'node:child_process'
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'

const ROOT = join(import.meta.dirname, '../..')

/** The names that examples use without defining them. */
const SURROUNDINGS = `
import type { Client, GroupDelivery, StandardSchema, Stream, StreamItem, Topic } from 'millrace'
import { connect, json, signStreamToken } from 'millrace'
import { openTelemetry } from 'millrace/opentelemetry'
import { startBroker } from 'millrace/testing'

type Order = { total: number }
type Note = { text: string }
declare const client: Client, delivery: GroupDelivery<Order>, counters: Topic<number>
declare const orders: Topic<Order>, paid: Topic<Order>, order: Order, value: Order, rows: Order[]
declare const audit: Topic<Note>, mails: Topic<Note>, reports: Topic<Note>, urgent: Topic<Note>, normal: Topic<Note>
declare const entry: Note, mail: Note, summary: Note, key: string, name: string, saved: string
declare const chats: Topic<Note>, chat: Stream<Note>, question: StreamItem<Note>, answer: AsyncIterable<string>
declare const z: { number(): number; object<T>(shape: T): StandardSchema<T> }
declare function charge(order: Order): Promise<void>
declare function send(mail: Note): Promise<void>
declare function show(note: Note, offset: string): void
declare function write(stream: Stream<Note>, signal: AbortSignal): Promise<void>
`

it('the examples of the SDK reference compile', { tags: ['slow'] }, () => {
  const examples = globSync(join(ROOT, 'docs/reference/sdk/*.md')).flatMap(page =>
    Array.from(readFileSync(page, 'utf8').matchAll(/^```ts\n(.*?)^```$/gms), ([, code]) => `;{\n${code}}\n`),
  )
  expect(examples.length).toBeGreaterThan(20)
  // Inside the workspace, where its packages can be imported.
  const folder = mkdtempSync(join(import.meta.dirname, '.snippet-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'examples.ts'), SURROUNDINGS + examples.join(''))
  writeFileSync(
    join(folder, 'tsconfig.json'),
    JSON.stringify({ extends: '../../tsconfig.json', include: ['examples.ts'] }),
  )
  const args = [join(ROOT, 'test/node_modules/typescript/bin/tsc'), '--pretty', '-p', folder]
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  expect(status, stdout + stderr).toBe(0)
})
