/** `pnpm bench NAME`: runs one benchmark and prints its figures. They are ratios of this machine on this day. */
import { setFlagsFromString } from 'node:v8'
import { benchAgainst } from './against.ts'
import { benchArchive } from './archive.ts'
import { benchBlockedKey } from './blocked-key.ts'
import { benchCatchUp } from './catch-up.ts'
import { benchCompaction } from './compaction.ts'
import { benchCounts } from './counts.ts'
import { benchErasure } from './erasure.ts'
import { benchFailover } from './failover.ts'
import { benchKeys } from './keys.ts'
import { benchMembership } from './membership.ts'
import { benchPeers } from './peers.ts'
import { benchProfile } from './profile.ts'
import { benchResources } from './resources.ts'
import { benchSoak } from './soak.ts'
import { benchStreams } from './streams.ts'

interface Part {
  readonly what: string
  /** All it takes; the others check their options themselves. */
  readonly options?: readonly string[]
  run(args: readonly string[]): void | Promise<void>
}

interface Benchmark extends Part {
  /** What runs instead when the first word behind the name is this option. */
  readonly instead?: Readonly<Record<string, Part>>
}

const KAFKA_WORKLOADS = ['--workloads', 'append,read,group', '--durability', 'same'] as const

const BENCHMARKS: Readonly<Record<string, Benchmark>> = {
  against: {
    what: 'COMMIT: the checkout beside an earlier commit, with spreads (15 min; --turns N, --only NAMES, --port N)',
    run: benchAgainst,
  },
  peers: { what: 'Millrace beside NATS, Kafka and bare processes (2 h; --quick), see docs', run: benchPeers },
  kafka: {
    what: 'Kafka clients with Millrace and with Kafka (15 min with --turns 1; options as peers)',
    run: args => benchPeers(['--systems', 'millrace,kafka-port,kafka', ...KAFKA_WORKLOADS, ...args]),
  },
  profile: {
    what: 'where the time goes: CPU profiles of leader, follower, client; append, single, read or partitions',
    run: benchProfile,
    instead: {
      '--counts': {
        what: 'copies, promises, messages and system calls for each record; append, single or partitions',
        run: benchCounts,
      },
    },
  },
  failover: {
    what: 'time without an acknowledgement when the leader is killed, or stops (3 min; --quick)',
    options: ['--quick'],
    run: benchFailover,
    instead: {
      '--membership': {
        what: 'the same while five nodes become three and five again (3 min; --quick)',
        options: ['--quick'],
        run: benchMembership,
      },
    },
  },
  soak: {
    what: 'full load for minutes: throughput, memory, answers to status, leaders (7 min; --minutes, --quick, --dir FOLDER)',
    run: benchSoak,
    instead: {
      '--compact': {
        what: 'disk space and latency of a million changing keys, with and without compaction (70 min; --changes N, --one-node, --quick)',
        options: ['--changes', '--one-node', '--quick'],
        run: benchCompaction,
      },
      '--erase': {
        what: 'time, disk space and rewritten files when two keys of a 10 GB partition are erased (--quick)',
        options: ['--quick'],
        run: benchErasure,
      },
      '--resources': {
        what: 'what a node takes: processor, memory, open files and disk (6 to 15 min; --quick, --only starts|shapes|smallest)',
        options: ['--quick', '--only'],
        run: benchResources,
      },
    },
  },
  'catch-up': {
    what: 'a follower that lost its folder is replaced under load: 1 GiB of log (--quick)',
    options: ['--quick', '--only'],
    run: benchCatchUp,
  },
  keys: {
    what: 'the index by key (5 min; --quick, --only appends|conditions|large|readers)',
    options: ['--quick', '--only'],
    run: benchKeys,
  },
  archive: {
    what: 'recovery point, appends and memory beside an archiver, and the speed of fetch (6 min; --quick, --address ARCHIVE)',
    options: ['--quick', '--address'],
    run: benchArchive,
  },
  'blocked-key': {
    what: 'other keys beside a blocked one with a million records: rate, memory, failover (3 min; --paused, --quick)',
    options: ['--paused', '--quick'],
    run: benchBlockedKey,
  },
  streams: {
    what: 'streams beside their peers, and their memory (15 min; --quick, --only latency|sessions|leases|readers, --systems, --seconds, --partitions, --profile FOLDER, --dir FOLDER)',
    run: benchStreams,
  },
}

function usage(): string {
  const lines = Object.entries(BENCHMARKS).flatMap(([name, { what, instead = {} }]) => [
    [name, what],
    ...Object.entries(instead).map(([option, part]) => [`${name} ${option}`, part.what]),
  ])
  return `usage: pnpm bench NAME\n\n${lines.map(([name = '', what]) => `  ${name.padEnd(23)}${what}`).join('\n')}\n`
}

async function main([name, ...given]: readonly string[]): Promise<void> {
  const benchmark = name === undefined ? undefined : BENCHMARKS[name]
  if (benchmark === undefined) {
    if (name === undefined || name === '--help') process.stdout.write(usage())
    else fail(`no benchmark ${name}\n${usage()}`)
    return
  }
  const other = benchmark.instead?.[given[0] ?? '']
  const [part, args] = other === undefined ? [benchmark, given] : [other, given.slice(1)]
  const unknown = part.options && args.find(arg => arg.startsWith('--') && !part.options?.includes(arg))
  if (args.includes('--help')) process.stdout.write(`pnpm bench ${name}: ${part.what}\n`)
  else if (unknown !== undefined) fail(`bench ${name}: unknown option ${unknown}. ${part.what}\n`)
  else await part.run(args)
}

function fail(message: string): void {
  process.stderr.write(message)
  process.exitCode = 2
}

// As a node that is served: buffers count in the limit of the heap, so that they do not make V8 collect all of it.
setFlagsFromString('--external-memory-accounted-in-global-limit')
// pnpm passes on the `--` that npm wants before the arguments of a script.
await main(process.argv.slice(2).filter(word => word !== '--'))
