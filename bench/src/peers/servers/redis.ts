/** One Redis server with an append-only file and no snapshots. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { ServerProcess } from '../server-process.ts'

export const REDIS_PROGRAM = 'redis-server'

export function redisVersion(): string | undefined {
  return /v=(\S+)/.exec(execFileSync(REDIS_PROGRAM, ['--version'], { encoding: 'utf8' }))?.[1]
}

/** Resolves when it runs, which may be before it serves. */
export function startRedis(folder: string, port: number, appendfsync: 'always' | 'everysec'): Promise<ServerProcess> {
  const options = {
    bind: '127.0.0.1',
    port: String(port),
    dir: folder,
    appendonly: 'yes',
    appendfsync,
    save: '',
    'maxmemory-policy': 'noeviction',
  }
  const command = [REDIS_PROGRAM, ...Object.entries(options).flatMap(([name, value]) => [`--${name}`, value])]
  return ServerProcess.start('Redis', command, join(folder, 'redis.log'))
}
