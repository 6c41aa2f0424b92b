/**
 * Keeps a job that kills its process from getting another job parked. A leader gives a member the suspects of its
 * partition one at a time. But a crash hits all members of the process, which only the process can keep apart. No I/O.
 *
 * A *trial* is the attempt of a suspect. It is *decisive* if a crash would park the record. Each wait has a time limit,
 * because one job may wait for another:
 * - A decisive trial and another trial do not overlap. The later record goes back to its leader for a moment.
 * - A decisive trial that gets company all the same is *excused*: a crash counts against its record, but does not park it.
 * - A record that has crashed although it was excused is tried *in isolation*. The process finishes the jobs of its other
 *   groups first, and starts none meanwhile.
 *
 * The time limit doubles with each excused crash, so the record that causes them is alone in the end.
 */

/** A member of a consumer group, as the other members of its process see it. */
export interface TrialMember {
  /** Names the topic and the group. */
  readonly queue: string
  /** Whether it runs a handler, or is about to. */
  readonly isBusy: boolean
}

/** A record that a lost member was handling. */
export interface Suspect {
  readonly member: TrialMember
  /** Its leader keeps the suspects of one partition apart. */
  readonly partition: object
  /** How many more crashes it would take to park the record, were none excused. At most 1 for a decisive trial. */
  readonly crashesLeft: number
  /** Whether a crash would still count against the record. */
  isOpen(): boolean
  /** Tells the leader that a crash must not park the record. */
  excuse(): void
}

interface Trial {
  readonly suspect: Suspect
  /** When the trial began, or the isolated record started. */
  sinceMs: number
  /** Whether the record waits for the jobs of other groups to end. */
  isWaiting: boolean
  isExcused: boolean
}

/** The time limit of a trial's privileges, before any excused crash. */
const TRIAL_MS = 20_000
/** After this many excused crashes, jobs that were running first are no excuse: they may never end. */
const EXCUSED_STARTS_MAX = 3

export class CrashTrials {
  readonly #members = new Set<TrialMember>()
  readonly #trials = new Set<Trial>()

  /** Whether no record is on trial. The members then need not ask. */
  get isEmpty(): boolean {
    return this.#trials.size === 0
  }

  add(member: TrialMember): void {
    this.#members.add(member)
  }

  remove(member: TrialMember): void {
    this.#members.delete(member)
    for (const trial of this.#trials) if (trial.suspect.member === member) this.#trials.delete(trial)
  }

  /** @returns false if the record must go back to its leader, because it is not its turn */
  admit(suspect: Suspect, nowMs: number): boolean {
    const others = this.#open().filter(trial => trial.suspect.partition !== suspect.partition)
    const rivals = others.filter(trial => isDecisive(trial.suspect) || isDecisive(suspect))
    if (rivals.some(trial => trial.isWaiting || isYoung(trial, nowMs))) return false
    const trial: Trial = { suspect, sinceMs: nowMs, isWaiting: isIsolated(suspect), isExcused: false }
    this.#trials.add(trial)
    for (const rival of rivals) excuse(rival)
    if (rivals.length > 0 || (!trial.isWaiting && this.#hasCompany(suspect))) excuseStart(trial)
    return true
  }

  /** Whether the member may start further records. */
  allowsStarts(member: TrialMember, nowMs: number): boolean {
    for (const trial of this.#open()) {
      if (trial.isWaiting && !this.#endWait(trial, nowMs)) return false
      const { suspect } = trial
      if (isIsolated(suspect) && isYoung(trial, nowMs) && suspect.member.queue !== member.queue) return false
    }
    return true
  }

  /** Must be called before the member starts further records. */
  starting({ queue }: TrialMember): void {
    for (const trial of this.#open()) if (trial.suspect.member.queue !== queue) excuse(trial)
  }

  /** @returns whether the isolated record may start now */
  #endWait(trial: Trial, nowMs: number): boolean {
    if (this.#hasCompany(trial.suspect)) {
      if (isYoung(trial, nowMs)) return false
      excuseStart(trial)
    }
    trial.isWaiting = false
    trial.sinceMs = nowMs
    return true
  }

  #hasCompany({ member }: Suspect): boolean {
    return [...this.#members].some(({ queue, isBusy }) => isBusy && queue !== member.queue)
  }

  #open(): readonly Trial[] {
    for (const trial of this.#trials) if (!trial.suspect.isOpen()) this.#trials.delete(trial)
    return [...this.#trials]
  }
}

function isDecisive({ crashesLeft }: Suspect): boolean {
  return crashesLeft <= 1
}

function excusedCrashes({ crashesLeft }: Suspect): number {
  return Math.max(0, 1 - crashesLeft)
}

function isIsolated(suspect: Suspect): boolean {
  return excusedCrashes(suspect) > 0
}

function isYoung({ suspect, sinceMs }: Trial, nowMs: number): boolean {
  return nowMs - sinceMs < TRIAL_MS * 2 ** excusedCrashes(suspect)
}

function excuse(trial: Trial): void {
  if (trial.isExcused || !isDecisive(trial.suspect)) return
  trial.isExcused = true
  trial.suspect.excuse()
}

/** Excuses a record that starts beside other jobs. */
function excuseStart(trial: Trial): void {
  if (excusedCrashes(trial.suspect) < EXCUSED_STARTS_MAX) excuse(trial)
}
