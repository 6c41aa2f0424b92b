/**
 * One Redis server for BullMQ: its replicas would copy asynchronously, and no majority ever acknowledges. It syncs every write
 * (`appendfsync always`), or once a second, as BullMQ advises for production.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '@millrace/testkit'
import type { Cluster, NotRun, PeerSettings } from '../cluster.ts'
import { installedVersion } from '../peer-module.ts'
import { onPath, type ServerProcess } from '../server-process.ts'
import { REDIS_PROGRAM, redisVersion, startRedis } from './redis.ts'

export async function startBullMq(folder: string, { home, durability }: PeerSettings): Promise<Cluster | NotRun> {
  const modules = join(home, 'bullmq')
  const setup = join(import.meta.dirname, '../setup/bullmq.sh')
  if (!onPath(REDIS_PROGRAM)) return { notRun: `no ${REDIS_PROGRAM} on PATH; install it with ${setup}` }
  const missing = ['bullmq', 'ioredis'].map(name => join(modules, 'node_modules', name)).find(path => !existsSync(path))
  if (missing !== undefined) return { notRun: `${missing} is not there; install it with ${setup}` }
  const [port] = await freePorts(1)
  const start = (): Promise<ServerProcess> => startRedis(folder, port!, durability === 'same' ? 'always' : 'everysec')
  let server = await start()
  return {
    version: `one Redis ${redisVersion()}, bullmq ${installedVersion(modules, 'bullmq')}, ioredis ${installedVersion(modules, 'ioredis')}`,
    client: { system: 'bullmq', port: port!, modules },
    servers: [server],
    pids: () => [server.pid],
    kill: () => server.kill(),
    restart: async () => {
      server = await start()
    },
    [Symbol.asyncDispose]: () => server.stop(),
  }
}
