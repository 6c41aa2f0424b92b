/**
 * Records the days on which identities are used. The catalogue gets at most one entry per identity and day, and uses
 * within one second are batched.
 */
import { setTimeout } from '@millrace/record/real-timers'
import type { IdentityInfo } from '@millrace/topics'

/** @param day days since 1970 (UTC) */
export type NoteUses = (day: number, ids: readonly number[]) => Promise<void>

const DAY_MS = 86_400_000
const GATHER_MS = 1_000

export class LastUses {
  readonly #noteUses: NoteUses
  #day = 0
  /** Identities whose use on the current day is already recorded or being recorded in the catalogue. */
  #noted = new Set<number>()
  /** Identity ids queued for the next catalogue update. */
  #gathered: number[] = []

  constructor(noteUses: NoteUses) {
    this.#noteUses = noteUses
  }

  /** Records a use of an identity. Hot path: runs for every call and stream message. */
  note({ id, lastUsedDay = 0 }: IdentityInfo, nowMs: number): void {
    const day = Math.floor(nowMs / DAY_MS)
    if (lastUsedDay >= day) return
    if (day !== this.#day) {
      this.#day = day
      this.#noted = new Set()
      this.#gathered = []
    }
    if (this.#noted.has(id)) return
    this.#noted.add(id)
    this.#gathered.push(id)
    if (this.#gathered.length > 1) return
    const batch = { day, ids: this.#gathered, noted: this.#noted }
    setTimeout(() => void this.#send(batch), GATHER_MS).unref()
  }

  async #send({ day, ids, noted }: { readonly day: number; readonly ids: number[]; readonly noted: Set<number> }) {
    if (this.#gathered === ids) this.#gathered = []
    try {
      await this.#noteUses(day, ids)
    } catch {
      // Try recording each identity's last use again when it is next used. The catalogue may have no leader, or its
      // feature level may be too low.
      for (const id of ids) noted.delete(id)
    }
  }
}
