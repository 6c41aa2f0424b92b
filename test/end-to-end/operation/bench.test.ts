/**
 * `millrace bench` against a cluster: what it reports as stored is stored, it removes its topic, and it never touches
 * records of others.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  appendOne,
  type CommandResult,
  createTopic,
  ONE_LINE,
  readAll,
  runMillrace,
  startCluster,
  startMillrace,
  type TestCluster,
  waitFor,
} from '../base/testkit.ts'

interface AppendJson {
  readonly topic: string
  readonly records: number
  readonly acknowledgedMs: { readonly p50: number; readonly distribution: readonly { readonly count: number }[] }
  readonly stored: { readonly acknowledged: number; readonly stored: number }
}

interface ReadJson {
  readonly passes: readonly { readonly records: number; readonly bytes: number; readonly whole: boolean }[]
}

describe('millrace bench', () => {
  let cluster: TestCluster
  beforeAll(async () => {
    cluster = await startCluster()
  })
  afterAll(() => cluster?.[Symbol.asyncDispose]())

  function bench(...args: readonly string[]): Promise<CommandResult> {
    return runMillrace(['bench', ...args], { env: cluster.env })
  }

  /** A measurement counts what ends within its duration, so the duration doubles until it is enough for this machine. */
  async function measure<T>(args: readonly string[], isEnough: (result: T) => boolean): Promise<T> {
    for (let durationMs = 500; ; durationMs *= 2) {
      const run = await bench(...args, '--duration', `${durationMs}ms`, '--json')
      expect(run, run.stderr).toMatchObject({ exitCode: 0, stderr: '' })
      const result = JSON.parse(run.stdout) as T
      if (isEnough(result) || durationMs >= 8_000) return result
    }
  }

  async function topics(): Promise<string[]> {
    const { stdout } = await runMillrace(['topics', 'list', '--json'], { env: cluster.env })
    return (JSON.parse(stdout) as { name: string }[]).map(({ name }) => name)
  }

  it('appends, reads everything back, and removes its topic', async () => {
    const before = await topics()
    const args = ['append', '--record-bytes', '100', '--partitions', '3', '--warm-up', '200ms', '--check']
    const result = await measure<AppendJson>(args, ({ records }) => records > 0)
    expect(result).toMatchObject({
      workload: 'append',
      partitions: 3,
      batch: 500,
      check: 'ok',
      notStored: 0,
      unknown: 0,
    })
    expect(result.records).toBeGreaterThan(0)
    expect(result.records % 500).toBe(0)
    const calls = result.acknowledgedMs.distribution.reduce((sum, { count }) => sum + count, 0)
    expect(calls * 500).toBe(result.records)
    expect(result.stored.stored).toBe(result.stored.acknowledged)
    expect(result.stored.stored).toBeGreaterThanOrEqual(result.records)
    expect(await topics()).toEqual(before)
  })

  it('appends at a fixed rate, and prints a summary as text', async () => {
    const run = await bench('append', '--batch', '10', '--rate', '500', '--duration', '1s', '--warm-up', '0s')
    expect(run, run.stderr).toMatchObject({ exitCode: 0, stderr: '' })
    expect(run.stdout).toMatch(/^500 records of 1\.0 KiB acknowledged in /)
    expect(run.stdout).toMatch(/acknowledged, from when a call was due:\n {2}p50 .* p99 .* p99\.9 .* max /)
    expect(run.stdout).toContain('500 records stored, 500 acknowledged')
  })

  it('measures the latency from append to reader', async () => {
    const run = await bench('latency', '--rate', '100', '--duration', '1s', '--warm-up', '300ms', '--json')
    expect(run, run.stderr).toMatchObject({ exitCode: 0, stderr: '' })
    const result = JSON.parse(run.stdout)
    expect(result).toMatchObject({ workload: 'latency', records: 100, undelivered: 0, stored: { stored: 130 } })
    const delivered = (result as { deliveredMs: AppendJson['acknowledgedMs'] }).deliveredMs
    expect(delivered.distribution.reduce((sum, { count }) => sum + count, 0)).toBe(100)
    expect(delivered.p50).toBeGreaterThan(0)
  })

  it('reads a topic that it kept, and never removes an existing one', async () => {
    const kept = await bench('append', '--topic', 'kept', '--size', '100KiB', '--batch', '10', '--keep')
    expect(kept, kept.stderr).toMatchObject({ exitCode: 0 })
    expect(kept.stderr).toContain('millrace topics delete kept')
    const stored = (await readAll(cluster, 'kept')).length
    const hasWholePass = ({ passes }: ReadJson): boolean => passes.some(({ whole }) => whole)
    const read = await measure(['read', '--topic', 'kept', '--warm-up', '0s'], hasWholePass)
    const { passes } = read
    expect(read).toMatchObject({ workload: 'read', topic: 'kept', foreign: 0 })
    for (const pass of passes.filter(({ whole }) => whole))
      expect(pass).toMatchObject({ records: stored, bytes: stored * 1024 })
    expect(passes.filter(({ whole }) => whole).length).toBeGreaterThan(0)
    expect(await topics()).toContain('kept')
    const more = await bench(
      'append',
      '--topic',
      'kept',
      '--size',
      '10KiB',
      '--batch',
      '5',
      '--warm-up',
      '0s',
      '--check',
    )
    expect(more, more.stderr).toMatchObject({ exitCode: 0, stderr: '' })
    expect(more.stdout).toContain('read back: ok')
    expect(await readAll(cluster, 'kept')).toHaveLength(stored + 10)
  })

  it('refuses a topic with records of others, even with a single one', async () => {
    await createTopic(cluster, 'theirs', 1)
    await appendOne(cluster, 'theirs', 'an order')
    for (const workload of ['append', 'latency', 'read']) {
      const refused = await bench(workload, '--topic', 'theirs')
      expect(refused, workload).toMatchObject({ exitCode: 2, stdout: '', stderr: expect.stringMatching(ONE_LINE) })
      expect(refused.stderr).toContain('millrace bench did not append')
    }
    expect(await readAll(cluster, 'theirs')).toHaveLength(1)
    // It also notices a single one after many of its own records.
    await bench('append', '--topic', 'mixed', '--size', '10KiB', '--batch', '5', '--warm-up', '0s', '--keep')
    await appendOne(cluster, 'mixed', 'an order')
    expect(await bench('append', '--topic', 'mixed')).toMatchObject({ exitCode: 2, stdout: '' })
    expect(await readAll(cluster, 'mixed')).toHaveLength(11)
  })

  it('after Ctrl-C it prints its measurements and removes its topic', async () => {
    const before = await topics()
    await using running = startMillrace(['bench', 'append', '--duration', '10m'], { env: cluster.env })
    await waitFor(async () => (await topics()).length > before.length, { what: 'its topic', timeoutMs: 20_000 })
    running.process.kill('SIGINT')
    const ended = await running.ended
    expect(ended, ended.stderr).toMatchObject({ exitCode: 130, stderr: '' })
    expect(ended.stdout).toContain('none is lost, none is there twice')
    expect(await topics()).toEqual(before)
  })
})
