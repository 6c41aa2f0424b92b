/** Defects of examples/kv and of the packages that it uses. The linearizability check must find them. */
import type { Defect } from '../../mutants/planting/defect.ts'
import type { DISTURBANCES } from './disturbances.ts'

interface KeyValueDefect extends Defect {
  /** The disturbance that makes the defect visible. */
  readonly shownBy: keyof typeof DISTURBANCES
}

export const KEY_VALUE_DEFECTS: readonly KeyValueDefect[] = [
  {
    name: 'a follower answers reads from its own state without asking the leader',
    edits: [{ file: 'kv/http-server.ts', from: 'await raft.read(read)', to: 'read()' }],
    shownBy: 'a follower is cut off',
  },
  {
    name: 'a lease never expires',
    edits: [{ file: 'raft-core/quorum/lease.ts', from: 'nowMs < this.untilMs', to: 'this.#untilMs > 0' }],
    shownBy: 'the leader is paused and resumes',
  },
  {
    name: 'a write is acknowledged after 20 ms, committed or not',
    edits: [
      {
        file: 'kv/http-server.ts',
        from: 'await raft.apply(Buffer.from(JSON.stringify(command)))',
        to: 'await Promise.race([raft.apply(Buffer.from(JSON.stringify(command))), new Promise(resolve => setTimeout(resolve, 20, true))])',
      },
    ],
    shownBy: 'the leader can neither send nor receive, and its connections stay open',
  },
]
