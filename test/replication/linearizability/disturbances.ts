/** Faults of three processes and their network. Before and after each one, all nodes agree on a leader. */
import { setTimeout as sleep } from 'node:timers/promises'
import { NODES } from './kv-processes.ts'
import type { KeyValueRun } from './kv-run.ts'

export type Disturbance = (run: KeyValueRun) => Promise<void>

/** Time for some requests to be sent over open connections. */
const SENDING_MS = 50

/** Disturbs the leader until the others have elected a new one and accepted writes, then ends the disturbance. */
function withoutLeader(
  disturb: (run: KeyValueRun, leader: number) => unknown,
  end: (run: KeyValueRun, leader: number) => unknown,
): Disturbance {
  return async run => {
    const leader = await run.processes.leaderOf(NODES)
    await disturb(run, leader)
    await run.processes.leaderOf(NODES.filter(id => id !== leader))
    await run.progress()
    await end(run, leader)
    await run.processes.leaderOf(NODES)
  }
}

/** Disturbs a follower while the leader accepts writes, then ends the disturbance. */
function withoutFollower(
  disturb: (run: KeyValueRun, follower: number) => unknown,
  end: (run: KeyValueRun, follower: number) => unknown,
): Disturbance {
  return async run => {
    const leader = await run.processes.leaderOf(NODES)
    const follower = NODES.find(id => id !== leader)!
    await disturb(run, follower)
    await run.progress()
    await end(run, follower)
  }
}

const open = ({ processes }: KeyValueRun, id: number): void => processes.links(id, 'open')

async function pause(run: KeyValueRun, id: number): Promise<void> {
  await run.readsOf(id)
  run.processes.signal(id, 'SIGSTOP')
}

/** Requests sent during the pause are waiting when the node resumes: it must not answer them with its old state. */
async function resume(run: KeyValueRun, id: number): Promise<void> {
  const reads = run.readsOf(id)
  await sleep(SENDING_MS)
  run.processes.signal(id, 'SIGCONT')
  await reads
}

const startAgain = ({ processes }: KeyValueRun, id: number): void => processes.start(id)

export const DISTURBANCES = {
  'the leader can neither send nor receive, and its connections stay open': withoutLeader(
    ({ processes }, id) => processes.links(id, 'stalled'),
    open,
  ),
  'the leader can send and not receive': withoutLeader(({ processes }, id) => processes.links(id, 'deaf'), open),
  'the leader is paused and resumes': withoutLeader(pause, resume),
  'the leader is killed': withoutLeader(({ processes }, id) => processes.kill(id), startAgain),
  'a follower is cut off': withoutFollower(({ processes }, id) => processes.links(id, 'cut'), open),
  'a follower is paused and resumes': withoutFollower(pause, resume),
  'all are killed': async run => {
    await Promise.all(NODES.map(id => run.processes.kill(id)))
    for (const id of NODES) startAgain(run, id)
    await run.progress()
    await run.processes.leaderOf(NODES)
  },
} satisfies Readonly<Record<string, Disturbance>>
