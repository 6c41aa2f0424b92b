/** The command line of `pnpm bench peers`. */
import { homedir, tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import type { PeerSettings } from './cluster.ts'
import type { Durability, SystemName } from './orders.ts'

export const SYSTEMS: readonly SystemName[] = ['millrace', 'secure', 'kafka-port', 'bare', 'nats', 'kafka', 'bullmq']
/** Millrace with TLS and permissions, and as Kafka clients use it, takes part only if it is named. */
const COMPARED = SYSTEMS.filter(system => system !== 'secure' && system !== 'kafka-port')
export const DURABILITIES: readonly Durability[] = ['same', 'own']
export const WORKLOADS = [
  'append',
  'single',
  'read',
  'follow',
  'partitions',
  'failover',
  'workers',
  'group',
  'handle',
  'due',
  'lateness',
  'chains',
  'throttled',
  'join',
] as const
export type WorkloadName = (typeof WORKLOADS)[number]

export interface PeerOptions {
  readonly systems: readonly SystemName[]
  readonly workloads: readonly WorkloadName[]
  readonly durabilities: readonly Durability[]
  readonly quick: boolean
  /** Only lines whose `title: client` matches. */
  readonly only: RegExp
  /** Measurements of each system in each workload, of which the table shows the median. */
  readonly turns: number
  readonly peers: Omit<PeerSettings, 'durability'>
  /** On the disk that is to be measured. */
  readonly dir: string
  readonly json: string | undefined
}

const TURNS = 3
const CHECKOUT = join(import.meta.dirname, '../../..')

/** @throws RangeError or TypeError that says what is wrong and what there is */
export function peerOptions(args: readonly string[], env: NodeJS.ProcessEnv = process.env): PeerOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      systems: { type: 'string' },
      workloads: { type: 'string' },
      durability: { type: 'string' },
      quick: { type: 'boolean', default: false },
      only: { type: 'string', default: '' },
      turns: { type: 'string' },
      peers: { type: 'string' },
      dir: { type: 'string' },
      json: { type: 'string' },
    },
  })
  const turns = Number(values.turns ?? (values.quick ? 1 : TURNS))
  if (!Number.isSafeInteger(turns) || turns < 1) throw new RangeError(`--turns ${values.turns} is no number from 1 on`)
  return {
    systems: chosen('--systems', values.systems ?? COMPARED.join(), SYSTEMS),
    workloads: chosen('--workloads', values.workloads, WORKLOADS),
    durabilities: chosen('--durability', values.durability, DURABILITIES),
    quick: values.quick,
    only: new RegExp(values.only),
    turns,
    peers: {
      scripts: resolve(values.peers ?? join(CHECKOUT, '../shared/peers')),
      home: peersHome(env),
    },
    dir: resolve(values.dir ?? tmpdir()),
    json: values.json,
  }
}

/** The folder into which the scripts install the peers. */
export function peersHome(env: NodeJS.ProcessEnv): string {
  return env.PEERS_HOME ?? join(homedir(), '.peers')
}

/** The names of a list with commas, in the order of `known`; all of them without a list. */
export function chosen<T extends string>(option: string, text: string | undefined, known: readonly T[]): readonly T[] {
  const names = text?.split(',') ?? known
  const stranger = names.find(name => !known.some(one => one === name))
  if (stranger !== undefined) throw new RangeError(`${option}: there is no ${stranger}, only ${known.join(', ')}`)
  return known.filter(name => names.includes(name))
}
