/** Shared by the end-to-end tests: the testkit, checks of what this machine allows, and requests over HTTP. */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'

import type { ClusterUser } from '../../../packages/testkit/src/index.ts'

export * from '../../../packages/testkit/src/index.ts'

/** Whether a program is installed. */
export function hasProgram(name: string, ...args: readonly string[]): boolean {
  return spawnSync(name, args.length === 0 ? ['--version'] : args, { stdio: 'ignore' }).error === undefined
}

export const isRoot: boolean = process.getuid?.() === 0

/** Whether a process runs. A zombie does not count. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return process.platform !== 'linux' || !/\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))
  } catch {
    return false
  }
}

/** The output of a failed command on stderr: exactly one line. */
export const ONE_LINE: RegExp = /^millrace: [^\n]+\n$/

/** The stored position of a record that is appended over HTTP. */
export interface Stored {
  readonly partition: number
  readonly offset: number
}

/** Creates a topic over HTTP. The request waits until the cluster has a leader. */
export async function createTopic(cluster: ClusterUser, name: string, partitions: number = 3): Promise<void> {
  const response = await cluster.fetch('/v1/topics', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ name, partitions, ifNotExists: true }),
  })
  const text = await response.text()
  if (!response.ok) throw new Error(`topic ${name}: ${response.status} ${text}`)
}

/** Appends one record over HTTP. */
export async function appendOne(
  cluster: ClusterUser,
  topic: string,
  value: string,
  partition?: number,
): Promise<Stored> {
  const query = partition === undefined ? '' : `?partition=${partition}`
  const response = await cluster.fetch(`/v1/topics/${topic}/records${query}`, {
    method: 'POST',
    body: Buffer.from(value),
  })
  const text = await response.text()
  if (!response.ok) throw new Error(`append to ${topic}: ${response.status} ${text}`)
  return JSON.parse(text) as Stored
}

/** All records of a topic, read over HTTP as NDJSON. */
export async function readAll(cluster: ClusterUser, topic: string): Promise<(Stored & { readonly value: unknown })[]> {
  const response = await cluster.fetch(`/v1/topics/${topic}/records?from=earliest`)
  const text = await response.text()
  if (!response.ok) throw new Error(`read of ${topic}: ${response.status} ${text}`)
  return text
    .split('\n')
    .filter(line => line !== '')
    .map(line => JSON.parse(line) as Stored & { readonly value: unknown })
}
