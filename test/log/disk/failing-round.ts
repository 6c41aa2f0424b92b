/**
 * Runs the unmodified Node binary under strace. A round is one `pwritev` that is durable when it returns; here that
 * call fails, runs out of space, or stalls. For votes, marks and new segments see failing-fdatasync.ts.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { straceProblem } from './machine.ts'
import { assertPromises } from './promises.ts'
import { failed, notRun, type Part, passed, type Verdict } from './verdict.ts'
import { type Acknowledged, NOTHING_ACKNOWLEDGED } from './writer-process.ts'

const WRITER: string = new URL('./writer.ts', import.meta.url).pathname
const TIMEOUT_MS = 120_000
const STALL_MS = 5_000
/** Numbers of the first failing call: in a first segment, in rounds, and near a segment roll and a saved index. */
const FAILING: readonly number[] = [1, 2, 9, 40, 41, 42, 97]
/** Numbers of the calls without space, each in a process of its own. */
const WITHOUT_SPACE: readonly number[] = [2, 11, 45]
/**
 * The report of a write without space. Rounds and segments wait for space; an index is skipped, since it only saves
 * time.
 */
const NO_SPACE_REPORT = /^problem (?:the disk is full|ENOSPC)/
/** Enough turns to reach all of these calls. */
const TURNS = 200

interface Ended {
  readonly lines: readonly string[]
  readonly acknowledged: Acknowledged
  /** The longest time between two acknowledgements. */
  readonly longestGapMs: number
}

/** Runs writer.ts to its end. One thread in the pool makes the order of calls, which `when=` counts, predictable. */
async function runWriter(dir: string, before: Acknowledged, inject: string): Promise<Ended> {
  const strace = ['-f', '-qq', '-o', '/dev/null', '-e', 'trace=pwritev', '-e', `inject=pwritev:${inject}`]
  const node = [process.execPath, '--conditions=millrace-source', WRITER, dir, '0', String(TURNS)]
  const child = spawn('strace', [...strace, ...node], {
    stdio: ['ignore', 'pipe', 'inherit'],
    env: { ...process.env, UV_THREADPOOL_SIZE: '1' },
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
  })
  const lines: string[] = []
  let acknowledged = before
  let longestGapMs = 0
  let newestMs = Number.POSITIVE_INFINITY
  createInterface({ input: child.stdout }).on('line', line => {
    lines.push(line)
    if (!line.startsWith('acked ')) return
    const [, index, term, base] = line.split(' ').map(Number)
    acknowledged = { index: index!, term: Math.max(term!, acknowledged.term), base: base! }
    longestGapMs = Math.max(longestGapMs, performance.now() - newestMs)
    newestMs = performance.now()
  })
  await once(child, 'close')
  return { lines, acknowledged, longestGapMs }
}

async function inFolder(run: (dir: string) => Promise<Verdict>): Promise<Verdict> {
  const problem = straceProblem()
  if (problem !== null) return notRun(problem)
  const folder = await mkdtemp(join(tmpdir(), 'millrace-chaos-'))
  try {
    return await run(join(folder, 'log'))
  } finally {
    await rm(folder, { recursive: true })
  }
}

const eio: Part = {
  name: `EIO from the writes of rounds (from the ${FAILING.join(', ')}th on): the process reports it and ends; no acknowledged entry is lost`,
  run: () =>
    inFolder(async dir => {
      let promised = NOTHING_ACKNOWLEDGED
      for (const when of FAILING) {
        const { lines, acknowledged } = await runWriter(dir, promised, `error=EIO:when=${when}+`)
        const last = lines.at(-1) ?? ''
        if (!/^fatal writing .* failed \(EIO/.test(last))
          return failed(`from the ${when}th on: it ended with "${last}"`)
        promised = await assertPromises(dir, acknowledged)
      }
      return passed(`${FAILING.length} processes ended, ${promised.index} entries kept`)
    }),
}

const noSpace: Part = {
  name: `ENOSPC from one write (the ${WITHOUT_SPACE.join(', ')}th): the write is repeated, and no entry is lost`,
  run: () =>
    inFolder(async dir => {
      let promised = NOTHING_ACKNOWLEDGED
      for (const when of WITHOUT_SPACE) {
        const { lines, acknowledged } = await runWriter(dir, promised, `error=ENOSPC:when=${when}`)
        if (lines.at(-1) !== 'closed') return failed(`the ${when}th: it ended with "${lines.at(-1)}"`)
        if (!lines.some(line => NO_SPACE_REPORT.test(line))) return failed(`the ${when}th: it was not reported`)
        promised = await assertPromises(dir, acknowledged)
      }
      return passed(`${promised.index} entries kept`)
    }),
}

const stall: Part = {
  name: `one write of a round takes ${STALL_MS / 1_000} s: nothing is acknowledged meanwhile, the stall is reported, and the writer continues`,
  run: () =>
    inFolder(async dir => {
      const inject = `delay_exit=${STALL_MS * 1_000}:when=40`
      const { lines, acknowledged, longestGapMs } = await runWriter(dir, NOTHING_ACKNOWLEDGED, inject)
      const stuck = Math.max(0, ...lines.filter(line => line.startsWith('stuck')).map(line => Number(line.slice(6))))
      const summary = `longest time without an acknowledgement ${Math.round(longestGapMs)} ms, reported as stuck for ${stuck} ms`
      if (lines.at(-1) !== 'closed') return failed(`${summary}; its last line is "${lines.at(-1)}"`)
      if (longestGapMs < STALL_MS * 0.9 || stuck < STALL_MS * 0.8) return failed(summary)
      await assertPromises(dir, acknowledged)
      return passed(summary)
    }),
}

export const ROUND_PARTS: readonly Part[] = [eio, noSpace, stall]
