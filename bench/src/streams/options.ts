/** The command line of `pnpm bench streams`. */
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { chosen, peersHome } from '../peers/options.ts'

const PARTS = ['latency', 'sessions', 'leases', 'readers'] as const
const SYSTEMS = ['millrace', 'millrace-sdk', 'millrace-single', 'durable-streams', 'resumable-stream'] as const
export type PartName = (typeof PARTS)[number]
export type SystemName = (typeof SYSTEMS)[number]

export interface StreamOptions {
  readonly parts: readonly PartName[]
  /** Those whose latency is measured. */
  readonly systems: readonly SystemName[]
  /** Fewer sessions and readers, and shorter waits. */
  readonly quick: boolean
  /** For how long the latency of each system is measured. */
  readonly seconds: number
  /** Chunks a second, of all sessions together. */
  readonly rate: number
  /** Partition count of the topic whose latency is measured. */
  readonly partitions: number
  /** The folder for CPU profiles of the servers; undefined: none are taken. */
  readonly profile: string | undefined
  /** On the disk that is to be measured. */
  readonly dir: string
  /** The folder that has the node_modules of the peers. */
  readonly modules: string
}

const SECONDS = { full: '60', quick: '3' }

/** @throws RangeError or TypeError that says what is wrong and what there is */
export function streamOptions(args: readonly string[]): StreamOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string' },
      systems: { type: 'string' },
      quick: { type: 'boolean', default: false },
      seconds: { type: 'string' },
      rate: { type: 'string', default: '1000' },
      partitions: { type: 'string', default: '1' },
      profile: { type: 'string' },
      dir: { type: 'string' },
    },
  })
  return {
    parts: chosen('--only', values.only, PARTS),
    systems: chosen('--systems', values.systems, SYSTEMS),
    quick: values.quick,
    seconds: positive('--seconds', values.seconds ?? (values.quick ? SECONDS.quick : SECONDS.full)),
    rate: positive('--rate', values.rate),
    partitions: positive('--partitions', values.partitions),
    profile: values.profile === undefined ? undefined : resolve(values.profile),
    dir: resolve(values.dir ?? tmpdir()),
    modules: join(peersHome(process.env), 'streams'),
  }
}

function positive(option: string, text: string): number {
  const number = Number(text)
  if (!Number.isSafeInteger(number) || number < 1)
    throw new RangeError(`${option} ${text} is no whole number from 1 on`)
  return number
}
