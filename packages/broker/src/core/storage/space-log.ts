/**
 * Logs when the disk is full, and when it has space again. The first change is logged
 * immediately. If the state flaps, at most one line is logged every 10 s.
 */

import type { SpaceChange } from '@millrace/log-store'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import type { Logger } from 'pino'
import { formatSize } from '../../base/text/quantity.ts'

const MIB = 1_048_576
/** Minimum interval between two log lines about disk space. */
const PAUSE_MS = 10_000

export class SpaceLog {
  readonly #log: Pick<Logger, 'info' | 'warn'>
  #latest: SpaceChange | undefined
  #loggedAccepts = true
  #pause: NodeJS.Timeout | undefined

  constructor(log: Pick<Logger, 'info' | 'warn'>) {
    this.#log = log
  }

  changed(change: SpaceChange): void {
    this.#latest = change
    if (this.#pause === undefined) this.#report()
  }

  stop(): void {
    clearTimeout(this.#pause)
  }

  #report(): void {
    this.#pause = undefined
    const change = this.#latest
    if (change === undefined || change.acceptsAppends === this.#loggedAccepts) return
    this.#loggedAccepts = change.acceptsAppends
    const { freeBytes, reserveBytes } = change
    if (change.acceptsAppends) this.#log.info({ freeBytes }, 'the disk has space again')
    else this.#log.warn({ freeBytes, reserveBytes }, fullText(change))
    this.#pause = setTimeout(() => this.#report(), PAUSE_MS).unref()
  }
}

const REASONS: Readonly<Record<SpaceChange['reason'], (change: SpaceChange) => string>> = {
  reserve: ({ freeBytes, reserveBytes }) =>
    `${formatSize(freeBytes - (freeBytes % MIB))} are free, and storage.diskReserveBytes reserves ${formatSize(reserveBytes)}`,
  write: () => 'a write found no space',
  quota: () => 'the disk quota of this node is exhausted',
}

const EFFECT = 'Its partitions accept appends only if a node with space can lead them'

function fullText(change: SpaceChange): string {
  const more = change.reason === 'quota' ? 'or raise the quota and restart the node' : 'or give the disk more space'
  const advice = `Limit or delete the largest topics, which millrace cluster status names, ${more}`
  return `the disk is full: ${REASONS[change.reason](change)}. ${EFFECT}. ${advice}`
}
