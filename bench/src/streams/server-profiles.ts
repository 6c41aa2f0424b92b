/** CPU profiles of the servers that run on Node, as files and as tables. */
import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Probes } from '../profile/probes.ts'
import { type CpuProfile, selfTimes } from '../profile/self-times.ts'
import { functionTable, packageTable } from '../profile/tables.ts'
import type { Server } from './systems/system.ts'

const INTERVAL_US = 1_000
const ROWS = 25

export class ServerProfiles {
  readonly #probes: Probes
  readonly #profiled: readonly (Server & { readonly file: string })[]

  constructor(probes: Probes, folder: string, system: string, servers: readonly Server[]) {
    mkdirSync(folder, { recursive: true })
    this.#probes = probes
    this.#profiled = servers
      .filter(server => server.runsOnNode)
      .map(server => ({ ...server, file: join(folder, `${system}-${server.name.replaceAll(' ', '-')}.cpuprofile`) }))
  }

  async start(): Promise<void> {
    await Promise.all(
      this.#profiled.map(({ pid }) => this.#probes.ask(pid, { type: 'start', intervalUs: INTERVAL_US })),
    )
  }

  async stop(): Promise<void> {
    await Promise.all(this.#profiled.map(({ pid, file }) => this.#probes.ask(pid, { type: 'stop', file })))
  }

  tables(chunks: number): string[] {
    return this.#profiled.flatMap(({ name, file }) => {
      const times = selfTimes(JSON.parse(readFileSync(file, 'utf8')) as CpuProfile)
      return ['', `## ${name}: ${file}`, ...packageTable(times, chunks), '', ...functionTable(times, chunks, ROWS)]
    })
  }
}
