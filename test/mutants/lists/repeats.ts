/** Defects in the rules of scheduled records, and in cancelling them by a prefix. */
import type { Edit } from '../planting/defect.ts'
import type { Mutant } from './mutant.ts'

const STATES = 'topics/features/schedules/state/rule-states.ts'
const WAITING = 'topics/features/schedules/state/schedule-table.ts'
const RULES = 'topics/features/schedules/leader/schedule-rules.ts'
const OVERLAPS = 'topics/features/schedules/leader/overlaps.ts'
const SEARCH = 'topics/features/schedules/leader/schedule-search.ts'

function mutant(name: string, description: string, edit: Edit): Mutant {
  return { name, description, simulation: 'repeats', edits: [edit] }
}

export const REPEATS: readonly Mutant[] = [
  mutant('count-starts-again', 'scheduling the same repetition again starts its count again', {
    file: STATES,
    from: 'hasSameRecurrence && rules.times > 0 ? came : 0',
    to: '0',
  }),
  mutant('used-up-record-is-forgotten', 'a record is removed after its last time, so the next start counts again', {
    file: RULES,
    from: 'rules.isUnnamed || untilMs < nowMs',
    to: 'true',
  }),
  mutant('skipped-time-counts', 'a time that was skipped counts towards `times`', {
    file: STATES,
    from: '{ ...state, skipped: Math.min',
    to: '{ ...state, came: state.came + 1, skipped: Math.min',
  }),
  mutant('until-is-ignored', 'a leader sets a next time after `until`', {
    file: RULES,
    from: 'return nextMs <= untilMs ? nextMs : 0',
    to: 'return nextMs',
  }),
  mutant('first-time-ignores-until', 'a record that is scheduled after its `until` comes once more', {
    file: WAITING,
    from: 'else if (dueMs <= (scheduling.rules?.untilMs ?? dueMs))',
    to: 'else',
  }),
  mutant('longest-wait-starts-again', 'each call that replaces a record sets its own longest wait', {
    file: STATES,
    from: 'Math.min(latestMs, timeMs',
    to: 'Math.min(timeMs',
  }),
  mutant('handed-out-record-is-finished', 'a record counts as finished as soon as it was handed out', {
    file: OVERLAPS,
    from: '!state.isSettled(offset)',
    to: 'state.isFree(offset)',
  }),
  mutant('place-of-a-moved-record-is-lost', 'a record that came in another partition is not waited for', {
    file: 'topics/features/schedules/leader/record-forwarder.ts',
    from: 'if (sent.every(({ ruleState }) => ruleState === undefined)) return',
    to: 'return',
  }),
  mutant('copy-loses-the-rule-state', 'a record that is copied before a trim loses its count and its limit', {
    file: WAITING,
    from: '{ ...record, ...place }',
    to: '{ ...record, ...place, ruleState: undefined }',
  }),
  mutant('restored-pages-lose-rule-states', 'after entries were given up, the leader does not tell the rule states', {
    file: WAITING,
    from: 'ruleStates: ruleStates.get(page.page)',
    to: 'ruleStates: undefined',
  }),
  mutant('checkpoint-lacks-rule-states', 'changes of rule states are not written to checkpoints', {
    file: 'topics/features/schedules/state/partition-schedules.ts',
    from: ', this.waiting.ruleRows',
    to: '',
  }),
  mutant('prefix-search-ends-early', 'cancelling by a prefix ends after its first portion', {
    file: SEARCH,
    from: 'numbers.length === following.length && unreadable.length === 0',
    to: 'true',
  }),
  mutant('prefix-cancels-others', 'cancelling by a prefix also takes ids that have it elsewhere', {
    file: SEARCH,
    from: 'startsWith(wanted.prefix)',
    to: 'includes(wanted.prefix)',
  }),
  mutant('prefix-passes-a-leaving-record', 'cancelling by a prefix passes over a record that is on its way', {
    file: 'topics/features/schedules/leader/schedule-host.ts',
    from: 'const leaving = found.find(({ hash }) => leader.isLeaving(hash))',
    to: 'const leaving = undefined as ScheduledContent | undefined',
  }),
]
