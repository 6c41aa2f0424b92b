/** A real Prometheus reads a cluster, and every query of the alerts and the dashboard finds something. */
import { spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect, json } from '@millrace/client'
import { expect, it } from 'vitest'
import { parse, stringify } from 'yaml'
import { freePorts, hasProgram, startCluster, temporaryFolder } from '../base/testkit.ts'

interface Rules {
  readonly groups: readonly { readonly rules: readonly { readonly expr: string }[] }[]
}

const MONITORING = join(import.meta.dirname, '../../../deploy/monitoring')
/** Without TLS and authentication there are no certificates and no providers. A flow takes a minute to stall. */
const ABSENT = /^millrace_(?:certificate|openid|flow_stalled)_/

it.runIf(hasProgram('prometheus'))(
  'Prometheus finds what alerts and dashboard ask for (needs prometheus)',
  async () => {
    await using cluster = await startCluster({ secure: false })
    await using client = connect(cluster.processes.urls)
    await client.topics.create('jobs', { partitions: 3, keys: true })
    const jobs = client.topic('jobs', { value: json<number>() })
    const worker = jobs.consume({ group: 'billing' }).run(() => undefined)
    await client.groups.ensure('jobs', 'resting')
    await client.groups.alter('jobs', 'resting', { paused: true })
    // The paused group leaves this erasure unread.
    await jobs.append({ key: 'ann', value: 0 })
    await jobs.erase('ann')
    // Only topics that use results or flows have their metrics.
    await jobs.schedule({ id: 'last', value: 0, after: { group: 'billing', done: 1 } })
    const load = setInterval(() => void jobs.append({ value: 1 }).catch(() => undefined), 50)

    using folder = temporaryFolder('prometheus')
    const [port] = await freePorts(1)
    const targets = cluster.processes.layouts.map(({ ports }) => `127.0.0.1:${ports.admin}`)
    const rules = join(MONITORING, 'millrace.rules.yaml')
    const job = { job_name: 'millrace', static_configs: [{ targets }] }
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: [rules],
      scrape_configs: [job],
    }
    const file = join(folder.path, 'prometheus.yaml')
    writeFileSync(file, stringify(config))
    const options = [`--config.file=${file}`, `--storage.tsdb.path=${join(folder.path, 'data')}`]
    const server = spawn('prometheus', [...options, `--web.listen-address=127.0.0.1:${port}`], { stdio: 'ignore' })
    try {
      const find = async (query: string): Promise<number> => {
        const url = `http://127.0.0.1:${port}/api/v1/query?query=${encodeURIComponent(query)}`
        const answer = await fetch(url).then(response => response.json() as Promise<{ data?: { result: unknown[] } }>)
        return answer.data?.result.length ?? -1
      }
      const dashboard = JSON.parse(readFileSync(join(MONITORING, 'dashboard.json'), 'utf8')) as {
        readonly panels: readonly { readonly targets?: readonly { readonly expr: string }[] }[]
      }
      const queries = dashboard.panels.flatMap(({ targets: shown = [] }) => shown.map(({ expr }) => expr))
      const asked = queries.map(query =>
        query
          .replaceAll('$__rate_interval', '10s')
          .replaceAll('$job', 'millrace')
          // A threshold hides what is healthy.
          .replace(/ > \d+$/, '')
          // Grafana leaves a variable empty where no series has its label.
          .replace(/\$(cluster|namespace)/g, '')
          .replace(/\$(instance|topic|group)/g, '.*'),
      )
      const { groups } = parse(readFileSync(rules, 'utf8')) as Rules
      const names = groups.flatMap(group => group.rules.flatMap(({ expr }) => expr.match(/\bmillrace[\w:]*/g) ?? []))
      const metrics = new Set(names.filter(name => name !== 'millrace' && !ABSENT.test(name)))
      expect(asked.length + metrics.size).toBeGreaterThan(40)
      const missing = new Set([...asked, ...metrics])
      const stillMissing = async (): Promise<string[]> => {
        for (const query of missing) if ((await find(query).catch(() => -1)) > 0) missing.delete(query)
        return [...missing]
      }
      await expect.poll(stillMissing, { timeout: 45_000, interval: 500 }).toEqual([])
    } finally {
      clearInterval(load)
      server.kill()
      await worker.stop()
    }
  },
)
