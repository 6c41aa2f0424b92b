// Compares docs/reference/metrics.md with the registered metrics.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { BrokerCounters } from '../../base/support/counters.ts'
import { COMMIT, VERSION } from '../../base/support/version.ts'
import { createMetrics, type MetricSources } from './metrics.ts'

const reference = readFileSync(new URL('../../../../../docs/reference/metrics.md', import.meta.url), 'utf8')

const NO_SNAPSHOTS = { bytesSent: 0, bytesReceived: 0, sent: 0, installed: 0, taken: 0, sending: 0, waiting: 0 }
const NO_REPAIRS = {
  framesRepaired: 0,
  bytesRepaired: 0,
  framesServed: 0,
  statesFetched: 0,
  stateBytesFetched: 0,
  statesServed: 0,
}

/** The metrics of a node with a fake log store. */
async function page(oldNames: boolean): Promise<string> {
  const stats = { fsyncs: 4, fsyncMsTotal: 2_500, bytesWritten: 800, stuckMs: 300, diskFreeBytes: 0 }
  const sources: MetricSources = {
    nodeId: 1,
    members: { nodes: () => [] },
    isConnected: () => true,
    counters: new BrokerCounters(),
    node: {
      snapshots: () => ({ ...NO_SNAPSHOTS, transfers: [] }),
      repairs: () => ({ ...NO_REPAIRS, running: 0 }),
      elections: () => ({ started: 2, won: 1 }),
    },
    topics: {
      schedules: { progress: () => [], released: new Map([['mails', 4]]) },
      results: { progress: () => [], dropped: new Map() },
      memory: { bytesMax: 100, measure: () => new Map([['groups', 10]]) },
      compaction: { counters: { folds: 0, bytesWritten: 0 }, statuses: () => [] },
      contradictions: new Map([['schedules', 1]]),
      list: () => [{ name: 'mails', partitions: [], config: {} }],
      replicas: () => [],
      consumers: { progress: () => [], kafka: {} },
      retention: () => ({ trims: 0, recordsTrimmed: 0, isClockInDoubt: false }),
    } as unknown as MetricSources['topics'],
    logStore: { acceptsAppends: true, stats: () => stats } as unknown as NonNullable<MetricSources['logStore']>,
  }
  const tls = { files: { certificate: { validToDate: new Date(5_000) } } } as unknown as MetricSources['tls']
  const metrics = createMetrics({ ...sources, tls, providers: { states: () => [] } }, oldNames)
  const text = await metrics.render()
  metrics.close()
  return text
}

test('the reference has exactly one row per metric, with its type and help', async () => {
  const text = await page(true)
  const types = new Map([...text.matchAll(/^# TYPE (\w+) (\w+)$/gm)].map(([, name, type]) => [name, type]))
  const registered = [...text.matchAll(/^# HELP (\w+) (.+)$/gm)].map(
    ([, name, help]) => `| \`${name}\` | ${types.get(name)} | ${help} |`,
  )
  const rows = reference.split('\n').filter(line => /^\| `(?:millrace|process)_/.test(line))
  expect(rows.toSorted()).toEqual(registered.toSorted())
})

test('new names follow the conventions of Prometheus, and old names keep their types and values', async () => {
  const text = await page(true)
  expect(text).toContain('# TYPE millrace_fsync_seconds_total counter\nmillrace_fsync_seconds_total 2.5\n')
  expect(text).toContain('# TYPE millrace_fsync_milliseconds_total gauge\nmillrace_fsync_milliseconds_total 2500\n')
  expect(text).toContain('\nmillrace_disk_stuck_seconds 0.3\n')
  expect(text).toContain('\nmillrace_certificate_expiry_seconds 5\n')
  expect(text).toContain('\nmillrace_disk_stuck_milliseconds 300\n')
  const types = [...(await page(false)).matchAll(/^# TYPE (\w+) (\w+)$/gm)].map(([, name, type]) => ({
    name: name!,
    type,
  }))
  expect(types.length).toBeGreaterThan(40)
  for (const { name, type } of types) {
    expect(name.endsWith('_total'), name).toBe(type === 'counter')
    expect(name, name).not.toMatch(/milliseconds|_bytes_(?!total$)/)
  }
})

test('the build info names the version and the commit', async () => {
  const [, labels] = /^millrace_build_info\{(.*)\} 1$/m.exec(await page(false))!
  expect(labels).toContain(`version="${VERSION}",commit="${COMMIT || 'unknown'}"`)
})
