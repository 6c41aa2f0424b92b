/** Limits the write operations of servers with control groups of Linux, as if each had a cloud disk of its own. Needs root. */
import { existsSync, mkdirSync, readFileSync, realpathSync, rmdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

interface Controller {
  readonly root: string
  /** Finds the group of a process in /proc/PID/cgroup. */
  readonly membership: RegExp
  readonly file: string
  readonly prefix: string
}

const V1: Controller = {
  root: '/sys/fs/cgroup/blkio',
  membership: /:blkio:(.*)/,
  file: 'blkio.throttle.write_iops_device',
  prefix: '',
}
const V2: Controller = { root: '/sys/fs/cgroup', membership: /^0::(.*)/m, file: 'io.max', prefix: 'wiops=' }

/** This machine cannot limit the disk, which is no failure of a system. */
export class NoDiskLimit extends Error {}

/** @param folder on the disk of the servers. @throws NoDiskLimit */
export function limitDisk(pids: readonly number[], folder: string, writesPerSecond: number): Disposable {
  const { root, membership, file, prefix } = existsSync(V1.root) ? V1 : V2
  using undo = new DisposableStack()
  try {
    const device = deviceOf(folder)
    for (const pid of pids) {
      const before = join(root, membership.exec(readFileSync(`/proc/${pid}/cgroup`, 'utf8'))?.[1] ?? '')
      const group = join(root, `millrace-bench-${pid}`)
      mkdirSync(group)
      undo.defer(() => rmdirSync(group))
      writeFileSync(join(group, file), `${device} ${prefix}${writesPerSecond}`, { flag: 'r+' })
      writeFileSync(join(group, 'cgroup.procs'), String(pid))
      undo.defer(() => {
        if (existsSync(`/proc/${pid}`)) writeFileSync(join(before, 'cgroup.procs'), String(pid))
      })
    }
  } catch (cause) {
    throw new NoDiskLimit(`a control group cannot limit the disk: ${(cause as Error).message}`, { cause })
  }
  return undo.move()
}

/** As `major:minor`. Only a whole disk can be limited. */
function deviceOf(folder: string): string {
  const { dev } = statSync(folder)
  const block = realpathSync(`/sys/dev/block/${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >> 12) & 0xfff00)}`)
  return readFileSync(join(block, existsSync(join(block, 'partition')) ? '../dev' : 'dev'), 'utf8').trim()
}
