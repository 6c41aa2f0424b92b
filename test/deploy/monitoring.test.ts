/** The alerts and the dashboard ask for metrics that exist, and alerts fire when they should. */
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { DEPLOY, documentsIn, textOf } from './deploy-files.ts'

const folder = join(DEPLOY, 'monitoring')
const reference = readFileSync(join(DEPLOY, '../docs/reference/metrics.md'), 'utf8')
const METRICS = new Set(Array.from(reference.matchAll(/^\| `(\w+)` \| (?!.*Deprecated)/gm), ([, name]) => name!))

function unknownIn(text: string): readonly string[] {
  const names = text.match(/\b(?:millrace|process)_\w+/g) ?? []
  expect(names.length).toBeGreaterThan(20)
  return names.map(name => name.replace(/_(?:bucket|count|sum)$/, '')).filter(name => !METRICS.has(name))
}

test('alerts ask for metrics that exist', () => {
  const { groups } = documentsIn('monitoring/millrace.rules.yaml')[0]
  const rules = groups.flatMap(({ rules }: { rules: readonly { readonly expr: string }[] }) => rules)
  expect(unknownIn(rules.map(({ expr }: { expr: string }) => expr).join('\n'))).toEqual([])
})

test('so does the dashboard, which is as its program makes it', () => {
  const made = execFileSync(process.execPath, [join(folder, 'dashboard.mjs')], { encoding: 'utf8' })
  expect(JSON.parse(textOf('monitoring/dashboard.json'))).toEqual(JSON.parse(made))
  expect(unknownIn(made)).toEqual([])
})

test('no alert and no panel mixes clusters', () => {
  const { groups } = documentsIn('monitoring/millrace.rules.yaml')[0]
  for (const { expr } of groups.flatMap(({ rules }: { rules: readonly { readonly expr: string }[] }) => rules))
    expect(expr).not.toMatch(/\b(?:sum|max|min|avg|count)\b(?! without \((?:kind\)|instance, pod, node, zone))/)
  const { panels } = JSON.parse(textOf('monitoring/dashboard.json'))
  for (const { expr } of panels.flatMap(({ targets = [] }) => targets))
    expect(expr).not.toMatch(/\{(?!job="\$job",cluster="\$cluster",namespace="\$namespace")/)
})

test('Prometheus is told where the rules are, and the job has the name that they expect', () => {
  const { rule_files: files, scrape_configs: jobs } = documentsIn('monitoring/prometheus.yaml')[0]
  expect(files).toEqual(['millrace.rules.yaml'])
  expect(jobs).toMatchObject([{ job_name: 'millrace' }])
})

const hasPromtool = spawnSync('promtool', ['--version']).status === 0

test.runIf(hasPromtool)(
  'each kind of alert fires when it should, and not before (needs promtool)',
  { tags: ['slow'] },
  () => {
    const run = spawnSync('promtool', ['test', 'rules', 'millrace.rules.test.yaml'], { cwd: folder, encoding: 'utf8' })
    expect(run.status, run.stdout + run.stderr).toBe(0)
  },
)
