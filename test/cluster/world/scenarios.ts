/** The scenarios of the simulated world, by name. */
import type { SimulatedWorld } from '../../../packages/testkit/src/world/index.ts'
import { FEATURE_NAMES, WORKLOAD_NAMES } from '../table/cells.ts'
import { meetDrawn } from '../table/drawn.ts'
import { meet, violationsIn } from '../table/meeting.ts'
import { programsIn, TABLE } from '../table/table.ts'
import { ARCHIVES } from './archives.ts'
import { BACKUPS } from './backups.ts'
import { BROKEN_LINKS } from './broken-links.ts'
import { DAMAGED_FRAMES } from './damaged-frames.ts'
import { FIRST_NODES } from './first-node.ts'
import { FULL_DISKS } from './full-disks.ts'
import { GROWN_CLUSTERS } from './grown-cluster.ts'
import { LASTING_TROUBLES } from './lasting-trouble.ts'
import { MOVING_REPLICAS } from './moving-replicas.ts'
import { NEW_ADDRESSES } from './new-addresses.ts'
import { PLACEMENTS } from './placements.ts'
import { RECOVERIES } from './recovery.ts'
import { REPEATED_CALLS } from './repeated-calls.ts'
import type { Scenario } from './run-world.ts'
import { SHORT_LIMITS } from './short-limits.ts'
import { STARVED } from './starved.ts'
import { TROUBLED_NODES } from './troubled-node.ts'

const DRAWN_EVENTS = 4

/** The seed decides the speed of links, disks and processors, two or three programs, and the events. */
const events: Scenario = world => {
  const random = world.stream('draw')
  world.links.latencyUs = random.pick([100, 100, 1_000, 5_000])
  world.links.lossRate = random.pick([0, 0, 1e-4, 1e-3])
  for (const node of [1, 2, 3])
    Object.assign(world.host(`node-${node}`), {
      flushUs: random.pick([200, 500, 5_000, 20_000]),
      eventUs: random.pick([30, 60, 300]),
    })
  const programs = random.shuffled([...FEATURE_NAMES, ...WORKLOAD_NAMES]).slice(0, random.between(2, 3))
  world.log(`programs: ${programs.join(', ')}`)
  return meetDrawn({ random, programs, events: DRAWN_EVENTS, load: 1, report: line => world.log(line) })
}

function named(prefix: string, schedules: Readonly<Record<string, (world: SimulatedWorld) => Promise<void>>>) {
  return Object.entries(schedules).map(
    ([name, run]) => [`${prefix}: ${name}`, (world: SimulatedWorld) => run(world).then(() => [])] as const,
  )
}

export const SCENARIOS: ReadonlyMap<string, Scenario> = new Map([
  ...Object.entries(TABLE)
    .filter(([, { runsIn }]) => runsIn !== 'processes')
    .map(([name, row]) => [`table: ${name}`, () => meet(row, programsIn(row)).then(violationsIn)] as const),
  ...named('lasting', LASTING_TROUBLES),
  ...named('recovery', { ...RECOVERIES, ...DAMAGED_FRAMES, ...GROWN_CLUSTERS }),
  ...named('operation', {
    ...BACKUPS,
    ...ARCHIVES,
    ...BROKEN_LINKS,
    ...FIRST_NODES,
    ...FULL_DISKS,
    ...MOVING_REPLICAS,
    ...NEW_ADDRESSES,
    ...PLACEMENTS,
    ...SHORT_LIMITS,
    ...STARVED,
    ...TROUBLED_NODES,
  }),
  ...named('repeated', REPEATED_CALLS),
  ['events', events],
])
