/**
 * Makes the dashboard for Grafana: `node dashboard.mjs > dashboard.json`. Its panels are data here, since Grafana's own format
 * says each thing many times.
 */
/** One cluster at a time. A label that targets do not have gives an empty variable, which matches them. */
const CLUSTER = 'job="$job",cluster="$cluster",namespace="$namespace"'
const NODES = `${CLUSTER},instance=~"$instance"`
const TOPICS = `${CLUSTER},topic=~"$topic"`
const GROUPS = `${TOPICS},group=~"$group"`
const SPAN = '$__rate_interval'
const SOURCE = { type: 'prometheus', uid: '$datasource' }

const byGroup = query => [[`sum by (topic, group) (${query})`, '{{topic}} → {{group}}']]
const byNode = query => [[query, '{{instance}}']]
const ofGroup = (join, name) => `${join} by (topic, group) (${name}{${GROUPS}})`
const withoutWorkers = [
  `${ofGroup('sum', 'millrace_group_ready_records')} > 0`,
  `${ofGroup('max', 'millrace_group_members')} == 0`,
  `${ofGroup('sum', 'millrace_group_handed_out_records')} == 0`,
  `${ofGroup('max', 'millrace_group_paused')} == 0`,
].join(' and ')
const writeSeconds = `rate(millrace_fsync_seconds_total{${NODES}}[${SPAN}]) / rate(millrace_fsyncs_total{${NODES}}[${SPAN}])`
const quantile = part =>
  `histogram_quantile(${part}, sum by (le) (rate(millrace_append_seconds_bucket{${NODES}}[${SPAN}])))`

/** Each row: its title, and lines of panels. A number is good as long as it is 0. */
const ROWS = [
  [
    'Is anything wrong?',
    [
      {
        title: 'Nodes that cannot be reached',
        is: `max(count(up{${CLUSTER}} == 0) or millrace_unreachable_nodes{${CLUSTER}}) or vector(0)`,
      },
      { title: 'Partitions without a leader', is: `max(millrace_leaderless_partitions{${NODES}})` },
      { title: 'Partitions that lack replicas', is: `sum(millrace_under_replicated_partitions{${NODES}})` },
      { title: 'Full disks', is: `sum(1 - millrace_accepts_appends{${NODES}})` },
      {
        title: 'Slow disks',
        is: `count(${writeSeconds} > 0.25 or millrace_disk_stuck_seconds{${NODES}} > 1) or vector(0)`,
      },
      {
        title: 'Halted replicas',
        is: `sum(millrace_halted_replicas{${NODES}} + millrace_state_missing_replicas{${NODES}})`,
      },
      { title: 'Parked records', is: `sum(millrace_group_parked_records{${GROUPS}}) or vector(0)` },
      {
        title: 'Groups without workers',
        is: `count(${withoutWorkers}) or vector(0)`,
      },
    ],
  ],
  [
    'Consumer groups',
    [
      {
        title: 'Records that wait for workers',
        unit: 'short',
        shows: byGroup(`millrace_group_ready_records{${GROUPS}}`),
      },
      {
        title: 'Age of the oldest',
        unit: 's',
        shows: [[`max by (topic, group) (millrace_group_oldest_seconds{${GROUPS}})`, '{{topic}} → {{group}}']],
      },
      { title: 'Done', unit: 'cps', shows: byGroup(`rate(millrace_group_done_records_total{${GROUPS}}[${SPAN}])`) },
      {
        title: 'Failed attempts',
        unit: 'cps',
        shows: byGroup(`rate(millrace_group_failed_attempts_total{${GROUPS}}[${SPAN}])`),
      },
    ],
    [
      {
        title: 'Paused',
        unit: 'short',
        shows: [[`${ofGroup('max', 'millrace_group_paused')} == 1`, '{{topic}} → {{group}}']],
      },
      { title: 'Parked', unit: 'short', shows: byGroup(`millrace_group_parked_records{${GROUPS}}`) },
      {
        title: 'Workers',
        unit: 'short',
        shows: [[`max by (topic, group) (millrace_group_members{${GROUPS}})`, '{{topic}} → {{group}}']],
      },
      { title: 'Scheduled records', unit: 'short', shows: byNode(`millrace_scheduled_records{${NODES}}`) },
    ],
    [
      {
        title: 'Results in forwarding queues',
        unit: 'short',
        shows: [[`sum by (topic) (millrace_outbox_records{${TOPICS}})`, '{{topic}}']],
      },
      {
        title: 'Oldest result in a forwarding queue',
        unit: 's',
        shows: [[`max by (topic) (millrace_outbox_oldest_seconds{${TOPICS}})`, '{{topic}}']],
      },
      {
        title: 'Flows that wait',
        unit: 'short',
        shows: [[`sum by (topic) (millrace_flows_waiting{${TOPICS}})`, '{{topic}}']],
      },
    ],
  ],
  [
    'Traffic',
    [
      {
        title: 'Appended to each topic',
        unit: 'cps',
        shows: [[`sum by (topic) (rate(millrace_topic_appended_records_total{${TOPICS}}[${SPAN}]))`, '{{topic}}']],
      },
      { title: 'Read', unit: 'cps', shows: byNode(`rate(millrace_read_records_total{${NODES}}[${SPAN}])`) },
      {
        title: 'Time of an append',
        unit: 's',
        shows: [
          [quantile(0.5), 'half'],
          [quantile(0.99), '99 %'],
        ],
      },
      {
        title: 'Refused',
        unit: 'cps',
        shows: [
          [`rate(millrace_refused_appends_total{${NODES}}[${SPAN}])`, 'appends {{instance}}'],
          [`rate(millrace_unauthenticated_calls_total{${NODES}}[${SPAN}])`, 'unknown callers {{instance}}'],
          [`rate(millrace_forbidden_calls_total{${NODES}}[${SPAN}])`, 'forbidden calls {{instance}}'],
        ],
      },
    ],
  ],
  [
    'Nodes',
    [
      { title: 'Busy', unit: 'percentunit', shows: byNode(`millrace_loop_busy_ratio{${NODES}}`) },
      {
        title: 'Time of a disk write',
        unit: 's',
        shows: [
          [writeSeconds, 'mean {{instance}}'],
          [`millrace_disk_stuck_seconds{${NODES}} > 1`, 'unfinished {{instance}}'],
        ],
      },
      {
        title: 'Used disk',
        unit: 'percentunit',
        shows: byNode(`1 - millrace_disk_free_bytes{${NODES}} / millrace_disk_size_bytes{${NODES}}`),
      },
      { title: 'Memory', unit: 'bytes', shows: byNode(`process_resident_memory_bytes{${NODES}}`) },
    ],
    [
      { title: 'Leaders', unit: 'short', shows: byNode(`millrace_leader_replicas{${NODES}}`) },
      { title: 'Elections', unit: 'cps', shows: byNode(`rate(millrace_elections_started_total{${NODES}}[${SPAN}])`) },
      {
        title: 'Size of topics',
        unit: 'bytes',
        shows: [[`sum by (topic) (millrace_topic_bytes{${TOPICS}})`, '{{topic}}']],
      },
      { title: 'Connections', unit: 'short', shows: byNode(`millrace_connections{${NODES}}`) },
    ],
  ],
]

const WIDTH = 24

function panelOf({ title, is, unit = 'none', shows = [[is, '']] }) {
  const targets = shows.map(([expr, legendFormat], i) => ({ refId: String.fromCharCode(65 + i), expr, legendFormat }))
  const common = { title, datasource: SOURCE, targets }
  if (is === undefined) {
    const custom = { lineWidth: 1, fillOpacity: 8, showPoints: 'never', spanNulls: false }
    const options = { legend: { displayMode: 'list', placement: 'bottom' }, tooltip: { mode: 'multi', sort: 'desc' } }
    return {
      ...common,
      type: 'timeseries',
      options,
      fieldConfig: { defaults: { unit, min: 0, custom }, overrides: [] },
    }
  }
  const steps = [
    { color: 'green', value: null },
    { color: 'red', value: 1 },
  ]
  const options = { reduceOptions: { calcs: ['lastNotNull'] }, colorMode: 'value', graphMode: 'none' }
  const defaults = { unit, noValue: '–', thresholds: { mode: 'absolute', steps } }
  return { ...common, type: 'stat', options, fieldConfig: { defaults, overrides: [] } }
}

function panels() {
  const all = []
  let y = 0
  for (const [title, ...lines] of ROWS) {
    all.push({ type: 'row', title, gridPos: { x: 0, y: y++, w: WIDTH, h: 1 }, collapsed: false, panels: [] })
    for (const line of lines) {
      const w = WIDTH / line.length
      const h = line[0].is === undefined ? 8 : 4
      all.push(...line.map((panel, i) => ({ ...panelOf(panel), gridPos: { x: i * w, y, w, h } })))
      y += h
    }
  }
  return all.map((panel, i) => ({ id: i + 1, ...panel }))
}

function choice(name, label, query, isMany = true) {
  const many = isMany && { includeAll: true, multi: true, allValue: '.*', current: { text: 'All', value: '$__all' } }
  return { name, label, type: 'query', datasource: SOURCE, query: { query, refId: name }, refresh: 2, sort: 1, ...many }
}

const templating = {
  list: [
    { name: 'datasource', label: 'Data source', type: 'datasource', query: 'prometheus' },
    choice('job', 'Job', 'label_values(millrace_leader_replicas, job)', false),
    choice('cluster', 'Cluster', 'label_values(millrace_leader_replicas{job="$job"}, cluster)', false),
    choice(
      'namespace',
      'Namespace',
      'label_values(millrace_leader_replicas{job="$job",cluster="$cluster"}, namespace)',
      false,
    ),
    choice('instance', 'Node', `label_values(millrace_leader_replicas{${CLUSTER}}, instance)`),
    choice('topic', 'Topic', `label_values(millrace_topic_bytes{${CLUSTER}}, topic)`),
    choice('group', 'Group', `label_values(millrace_group_members{${TOPICS}}, group)`),
  ],
}
const about = { uid: 'millrace', title: 'Millrace', tags: ['millrace'], schemaVersion: 39, version: 1, editable: true }
const view = { refresh: '10s', time: { from: 'now-3h', to: 'now' }, timezone: 'browser' }
process.stdout.write(`${JSON.stringify({ ...about, ...view, templating, panels: panels() }, null, 2)}\n`)
