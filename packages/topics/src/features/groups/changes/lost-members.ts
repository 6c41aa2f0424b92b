/** Takes back the records of members that have left or timed out. */
import type { PartitionSettings } from '../../../catalogue/group-settings.ts'
import type { Holdings } from '../dispatch/holdings.ts'
import type { HandOutEnd } from '../state/consumer-change.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { OpenRecord } from '../state/hand-out-records.ts'
import type { ChangesInFlight } from './changes-in-flight.ts'
import type { QueuedResults } from './job-results.ts'
import { lastDeathReason } from './last-death.ts'
import type { Member } from './member-table.ts'
import { parking } from './retry-policy.ts'

type State = Pick<ConsumerGroupState, 'handOuts'>

/**
 * Selects the members whose records the next change takes back.
 * @param gone the members that have left or timed out
 */
export function lostMembers(
  gone: ReadonlyMap<number, Member>,
  { handOuts }: State,
  inFlight: Pick<ChangesInFlight, 'takesBack'>,
  results: Pick<QueuedResults, 'senders'>,
): ReadonlyMap<number, Member> {
  const lost = new Map(gone)
  for (const [member, known] of lost) if (inFlight.takesBack(member, known)) lost.delete(member)
  if (lost.size === 0) return lost
  // Hand-outs in flight are not in the state yet.
  const holders = new Set(Array.from(handOuts.values(), ({ member }) => member))
  const senders = results.senders()
  for (const [member, { leaseMs }] of lost) {
    // A polling member cannot renew its lease while its acknowledgement waits for outbox capacity.
    if (!holders.has(member) || (leaseMs > 0 && senders.has(member))) lost.delete(member)
  }
  return lost
}

/**
 * Ends the hand-outs of lost members. Their started records come first, to increment each one's crash count. Returning
 * a record also revokes the later ones of its key, so in the opposite order a started record could escape that count.
 */
export function lostEnds(
  lost: ReadonlyMap<number, Member>,
  { handOuts }: State,
  holdings: Pick<Holdings, 'hasBegun' | 'isAccompanied'>,
  settings: PartitionSettings,
): readonly HandOutEnd[] {
  if (lost.size === 0) return []
  const held = [...handOuts.values()].filter(({ member }) => lost.has(member))
  const deaths = held.flatMap(({ fence, member, records }) => {
    const { connection, credit } = lost.get(member)!
    if (connection === 'left' || credit.isStopping === true) return []
    const isKnown = credit.handlers !== undefined
    const started = isKnown ? [...records].filter(([at]) => holdings.hasBegun(at)) : [...records]
    return deathsOf(fence, started, holdings, settings)
  })
  return [...deaths, ...held.map(({ fence }): HandOutEnd => ({ fence, outcome: 'returned' }))]
}

/**
 * Counts the member's loss against each record that it had started, and parks those that reach `deathsMax` losses: they
 * may be crashing the members. A record is spared if the member has said that another job may be the cause.
 */
function deathsOf(
  fence: number,
  records: readonly (readonly [number, OpenRecord])[],
  holdings: Pick<Holdings, 'isAccompanied'>,
  settings: PartitionSettings,
): readonly HandOutEnd[] {
  const { deathsMax } = settings
  const isLast = ([offset, { deaths }]: readonly [number, OpenRecord]): boolean =>
    deaths + 1 >= deathsMax && !holdings.isAccompanied(offset)
  const died = records.filter(record => !isLast(record)).map(([offset]) => offset)
  const ends: HandOutEnd[] = []
  for (const [deaths, parked] of Map.groupBy(records.filter(isLast), ([, record]) => record.deaths + 1)) {
    const offsets = parked.map(([offset]) => offset)
    ends.push({ fence, offsets, ...parking(settings), error: lastDeathReason(deaths) })
  }
  if (died.length > 0) ends.push({ fence, offsets: died, outcome: 'died', error: 'the member was lost' })
  return ends
}
