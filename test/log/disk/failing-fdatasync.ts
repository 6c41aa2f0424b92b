/**
 * Runs the unmodified Node binary under strace. A failed fdatasync must end the process; a stalled one must not lose
 * anything. Only votes, marks, base records and new segments use fdatasync; for rounds see failing-round.ts.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { straceProblem } from './machine.ts'
import { assertPromises } from './promises.ts'
import { failed, notRun, type Part, passed, type Verdict } from './verdict.ts'
import { NOTHING_ACKNOWLEDGED, WriterProcess } from './writer-process.ts'

const STALL_MS = 5_000
/** A failed fdatasync of a base record is reported as a failure to write that file. */
const FATAL = /^fatal (?:fdatasync of .* failed|writing .*\/base failed \(EIO: .*fdatasync\))/
/** Numbers of the failing calls: those of a new group, a first segment, a vote, a segment roll and a mark. */
const FAILING: readonly number[] = [3, 7, 12, 29, 64, 151]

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
  name: `EIO from one fdatasync (${FAILING.join(', ')}th): the process reports it and ends; no acknowledged entry is lost`,
  run: () =>
    inFolder(async dir => {
      let promised = NOTHING_ACKNOWLEDGED
      for (const when of FAILING) {
        const writer = new WriterProcess({ dir, before: promised, inject: `error=EIO:when=${when}` })
        try {
          await writer.waitForEnd()
        } finally {
          await writer.kill()
        }
        const last = writer.lines.at(-1) ?? ''
        if (!FATAL.test(last)) return failed(`the ${when}th: its last line is "${last}"`)
        promised = await assertPromises(dir, writer.acknowledged)
      }
      return passed(`${FAILING.length} processes ended, ${promised.index} entries kept`)
    }),
}

const stall: Part = {
  name: `one fdatasync takes ${STALL_MS / 1_000} s: nothing is acknowledged meanwhile, the stall is reported, and the writer continues`,
  run: () =>
    inFolder(async dir => {
      const inject = `delay_exit=${STALL_MS * 1_000}:when=25`
      const writer = new WriterProcess({ dir, before: NOTHING_ACKNOWLEDGED, stopAfter: 60, inject })
      try {
        await writer.waitForEnd()
      } finally {
        await writer.kill()
      }
      const stuck = Math.max(
        0,
        ...writer.lines.filter(line => line.startsWith('stuck')).map(line => Number(line.slice(6))),
      )
      const summary = `longest time without an acknowledgement ${Math.round(writer.longestGapMs)} ms, reported as stuck for ${stuck} ms`
      if (writer.lines.at(-1) !== 'closed') return failed(`${summary}; its last line is "${writer.lines.at(-1)}"`)
      if (writer.longestGapMs < STALL_MS * 0.9 || stuck < STALL_MS * 0.8) return failed(summary)
      await assertPromises(dir, writer.acknowledged)
      return passed(summary)
    }),
}

export const FDATASYNC_PARTS: readonly Part[] = [eio, stall]
