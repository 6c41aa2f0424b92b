import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { simulate } from '../testing/simulated-partition.ts'
import type { Answer, Failure } from './answer.ts'
import { AppendLane } from './append-lane.ts'
import type { LaneAction } from './lane-action.ts'

const CONFIG = { inflightBatchesMax: 5, attemptTimeoutMs: 1000, backoffMinMs: 20, backoffMaxMs: 200 }

function newLane(): AppendLane {
  let ids = 0
  return new AppendLane(CONFIG, { random: () => 0.5, producerId: () => new Uint8Array(16).fill(++ids) })
}

const batch = (id: number, conditional = false) => ({ id, conditional, deadline: 10_000 })
const stored = (baseOffset = 0): Answer => ({ ok: true, baseOffset, timestamp: 1 })
const failure = (code: Failure['code'], more: Partial<Failure> = {}): Failure => ({
  ok: false,
  code,
  outcome: 'not_stored',
  retryable: false,
  message: code,
  ...more,
})
const notLeader = failure('NOT_LEADER', { retryable: true })
const gap = failure('PRODUCER_SEQUENCE_GAP', { retryable: true })

/** A short form of actions: what was sent as epoch/sequence, what was settled as what. */
function short(actions: readonly LaneAction[]): string[] {
  return actions.flatMap(action => {
    if (action.type === 'send') return [`send ${action.batch.id} ${action.epoch}/${action.sequence}`]
    if (action.type === 'release') return []
    if (action.type !== 'settle') return [action.type]
    const { answer } = action
    return [`${action.batch.id} ${answer.ok ? 'stored' : `${answer.code} ${answer.outcome}`}`]
  })
}

/** A lane with batches 1 to `count` in flight as attempts 1 to `count`. */
function inFlight(count: number): AppendLane {
  const lane = newLane()
  for (let id = 1; id <= count; id++) lane.enqueue(batch(id), 0)
  lane.linked(1, 0)
  lane.takeActions()
  return lane
}

test('batches are numbered from 0 and at most five are in flight', () => {
  const lane = newLane()
  for (let id = 1; id <= 6; id++) lane.enqueue(batch(id), 0)
  expect(short(lane.takeActions())).toEqual(['find'])
  lane.linked(1, 0)
  expect(short(lane.takeActions())).toEqual([1, 2, 3, 4, 5].map(id => `send ${id} 0/${id - 1}`))
  lane.answer(1, stored(), 1)
  expect(short(lane.takeActions())).toEqual(['1 stored', 'send 6 0/5'])
})

test('a batch is late when it has been next in line for too long, not before', () => {
  const lane = inFlight(3)
  lane.answer(1, stored(), 900)
  lane.answer(2, stored(1), 1800)
  expect(lane.wakeAt()).toBe(2800)
  lane.takeActions()
  lane.tick(2799)
  expect(lane.takeActions()).toEqual([])
  lane.tick(2800)
  expect(short(lane.takeActions())).toEqual(['suspect', 'find'])
})

describe('a refused batch fails alone', () => {
  test('those behind it get its number where all were answered', () => {
    const lane = inFlight(3)
    lane.answer(1, failure('RECORD_TOO_LARGE'), 1)
    lane.answer(2, gap, 1)
    expect(lane.takeActions()).toEqual([])
    lane.answer(3, gap, 1)
    expect(short(lane.takeActions())).toEqual(['1 RECORD_TOO_LARGE not_stored', 'send 2 0/0', 'send 3 0/1'])
  })

  test('a new epoch begins where an attempt behind it may still be under way', () => {
    const lane = inFlight(2)
    lane.answer(1, notLeader, 1)
    lane.unlinked(1, 2)
    lane.linked(2, 3)
    expect(short(lane.takeActions())).toEqual(['find', 'send 1 0/0', 'send 2 0/1'])
    lane.answer(3, failure('RECORD_TOO_LARGE'), 4)
    lane.answer(4, gap, 4)
    expect(short(lane.takeActions())).toEqual(['1 RECORD_TOO_LARGE not_stored', 'send 2 1/0'])
  })

  test('after an attempt without an answer nobody can tell, for it and for those that needed its number', () => {
    const lane = inFlight(2)
    lane.unlinked(1, 2)
    lane.enqueue(batch(3), 2)
    lane.linked(2, 3)
    lane.takeActions()
    lane.answer(3, failure('RECORD_TOO_LARGE'), 4)
    lane.answer(4, gap, 4)
    lane.answer(5, gap, 4)
    expect(short(lane.takeActions())).toEqual([
      '1 RECORD_TOO_LARGE unknown',
      '2 RECORD_TOO_LARGE unknown',
      'send 3 1/0',
    ])
  })

  test('a conditional batch is in flight alone', () => {
    const lane = newLane()
    lane.enqueue(batch(1), 0)
    lane.enqueue(batch(2, true), 0)
    lane.enqueue(batch(3), 0)
    lane.linked(1, 0)
    expect(short(lane.takeActions())).toEqual(['find', 'send 1 0/0'])
    lane.answer(1, stored(), 1)
    expect(short(lane.takeActions())).toEqual(['1 stored', 'send 2 0/1'])
    lane.answer(2, failure('EXPECTATION_FAILED'), 2)
    expect(short(lane.takeActions())).toEqual(['2 EXPECTATION_FAILED not_stored', 'send 3 0/1'])
  })
})

describe('conditions on keys that do not hold', () => {
  const some = failure('EXPECTATION_FAILED', { refuses: 'some' })
  const all = failure('EXPECTATION_FAILED', { refuses: 'all' })

  /** Batch 1 is conditional and in flight, as attempt 2 where the first one was lost. Batch 2 waits. */
  function conditionalInFlight(isLost: boolean): AppendLane {
    const lane = newLane()
    lane.enqueue(batch(1, true), 0)
    lane.enqueue(batch(2), 0)
    lane.linked(1, 0)
    if (isLost) {
      lane.unlinked(1, 0)
      lane.linked(2, 0)
    }
    lane.takeActions()
    return lane
  }

  test('the rest is sent again at once, under the same number and on the same link, however often', () => {
    const lane = conditionalInFlight(false)
    for (const attempt of [1, 2, 3]) {
      lane.answer(attempt, some, 1)
      expect(short(lane.takeActions())).toEqual(['amend', 'send 1 0/0'])
    }
    lane.answer(4, all, 1)
    expect(short(lane.takeActions())).toEqual(['1 EXPECTATION_FAILED not_stored', 'send 2 0/0'])
  })

  test('after a lost attempt the batch is certainly not stored, and its number is not used again', () => {
    const lane = conditionalInFlight(true)
    lane.answer(2, all, 1)
    expect(short(lane.takeActions())).toEqual(['1 EXPECTATION_FAILED not_stored', 'send 2 1/0'])
  })

  test('after a lost attempt the rest stays uncertain, and answers to the earlier bytes do not count', () => {
    const lane = conditionalInFlight(true)
    lane.answer(2, some, 1)
    expect(lane.takeActions()).toMatchObject([{ type: 'amend' }, { type: 'send', sequence: 0, retry: true }])
    lane.answer(1, stored(), 2)
    expect(lane.takeActions()).toEqual([])
    lane.answer(3, failure('PRODUCER_CONFLICT'), 2)
    expect(short(lane.takeActions())).toEqual(['1 PRODUCER_CONFLICT unknown', 'send 2 1/0'])
  })

  test('a refusal of an attempt that was given up changes nothing', () => {
    const lane = conditionalInFlight(true)
    lane.answer(1, some, 1)
    expect(lane.takeActions()).toEqual([])
  })

  test('the rest of a batch whose callers have timed out is not sent again', () => {
    const lane = newLane()
    lane.enqueue({ ...batch(1, true), deadline: 500 }, 0)
    lane.linked(1, 0)
    lane.takeActions()
    lane.tick(500)
    lane.answer(1, some, 600)
    expect(short(lane.takeActions())).toEqual(['1 APPEND_TIMEOUT unknown'])
    expect(lane.idle).toBe(true)
  })

  test('a batch that is held keeps those behind it waiting, until it is let go or its time is over', () => {
    const lane = newLane()
    const held = { ...batch(2, true), isHeld: true }
    lane.enqueue({ ...batch(1, true), isHeld: true, deadline: 500 }, 0)
    lane.enqueue(held, 0)
    lane.enqueue(batch(3), 0)
    lane.linked(1, 0)
    lane.tick(500)
    expect(short(lane.takeActions())).toEqual(['find', '1 APPEND_TIMEOUT not_stored'])
    held.isHeld = false
    lane.tick(600)
    expect(short(lane.takeActions())).toEqual(['send 2 0/0'])
  })
})

describe('a producer that the partition does not know', () => {
  const unknown = failure('PRODUCER_UNKNOWN', { outcome: 'unknown' })

  test('after a first attempt begins a new epoch automatically', () => {
    const lane = inFlight(1)
    lane.answer(1, stored(), 0)
    lane.enqueue(batch(2), 1)
    lane.takeActions()
    lane.answer(2, unknown, 1)
    expect(short(lane.takeActions())).toEqual(['send 2 1/0'])
  })

  test('behind a batch that was refused for now it is a gap: both are sent again in order', () => {
    const lane = inFlight(2)
    lane.answer(1, failure('THROTTLED', { retryable: true }), 1)
    lane.answer(2, unknown, 1)
    lane.tick(100)
    lane.linked(1, 100)
    expect(short(lane.takeActions())).toEqual(['find', 'send 1 0/0', 'send 2 0/1'])
  })

  test('behind a batch that may be stored it says nothing about that one', () => {
    const lane = inFlight(2)
    lane.unlinked(1, 1)
    lane.linked(2, 2)
    lane.takeActions()
    lane.answer(4, unknown, 3)
    lane.answer(3, failure('THROTTLED', { retryable: true }), 3)
    lane.tick(100)
    lane.linked(2, 100)
    expect(short(lane.takeActions())).toEqual(['find', 'send 1 0/0', 'send 2 0/1'])
  })

  test('behind an acknowledged batch, a repeated answer is accepted', () => {
    const lane = inFlight(2)
    lane.answer(2, unknown, 1)
    lane.answer(1, stored(), 1)
    expect(short(lane.takeActions())).toEqual(['1 stored', 'send 2 0/1'])
    lane.answer(3, unknown, 2)
    expect(short(lane.takeActions())).toEqual(['send 2 1/0'])
  })

  test('after a retry the outcome is unknown; those behind it go on', () => {
    const lane = inFlight(1)
    lane.unlinked(1, 1)
    lane.enqueue(batch(2), 1)
    lane.linked(2, 2)
    lane.takeActions()
    lane.answer(2, unknown, 3)
    lane.answer(3, unknown, 3)
    expect(short(lane.takeActions())).toEqual(['1 PRODUCER_UNKNOWN unknown'])
    lane.tick(100)
    lane.linked(2, 100)
    expect(short(lane.takeActions())).toEqual(['find', 'send 2 1/0'])
  })
})

describe('an attempt says that it is a retry', () => {
  const retries = (lane: AppendLane): boolean[] =>
    lane.takeActions().flatMap(action => (action.type === 'send' ? [action.retry] : []))

  test('not where every attempt before it was answered as not stored', () => {
    const lane = newLane()
    lane.enqueue(batch(1), 0)
    lane.linked(1, 0)
    expect(retries(lane)).toEqual([false])
    lane.answer(1, notLeader, 1)
    lane.linked(2, 1)
    expect(retries(lane)).toEqual([false])
  })

  test('after one without an answer, for good', () => {
    const lane = inFlight(1)
    lane.unlinked(1, 1)
    lane.linked(2, 1)
    expect(retries(lane)).toEqual([true])
    lane.answer(2, notLeader, 2)
    lane.tick(100)
    lane.linked(3, 100)
    expect(retries(lane)).toEqual([true])
  })

  test('after an answer that nobody can tell', () => {
    const lane = inFlight(1)
    lane.answer(1, failure('LEADERSHIP_LOST', { retryable: true, outcome: 'unknown' }), 1)
    lane.tick(100)
    lane.linked(2, 100)
    expect(retries(lane)).toEqual([true])
  })

  test('not under a new number', () => {
    const lane = inFlight(2)
    lane.answer(1, failure('RECORD_TOO_LARGE'), 1)
    lane.unlinked(1, 2)
    lane.linked(2, 3)
    const sent = lane.takeActions().filter(action => action.type === 'send')
    expect(sent).toMatchObject([{ epoch: 1, sequence: 0, retry: false }])
  })
})

describe('time', () => {
  test('what was never sent is not stored', () => {
    const lane = newLane()
    lane.enqueue(batch(1), 0)
    expect(lane.wakeAt()).toBe(10_000)
    lane.tick(10_000)
    expect(short(lane.takeActions())).toEqual(['find', '1 APPEND_TIMEOUT not_stored'])
  })

  test('what was refused and waits for its next try is not stored', () => {
    const lane = inFlight(1)
    lane.answer(1, failure('NO_LEADER', { retryable: true }), 9_990)
    lane.tick(10_000)
    expect(short(lane.takeActions())).toEqual(['1 APPEND_TIMEOUT not_stored'])
  })

  test('so is what was refused while others are still in flight, and it is not sent again', () => {
    const lane = newLane()
    lane.enqueue({ ...batch(1), deadline: 50 }, 0)
    lane.enqueue(batch(2), 0)
    lane.linked(1, 0)
    lane.answer(1, failure('THROTTLED', { retryable: true }), 1)
    lane.tick(50)
    expect(short(lane.takeActions())).toContain('1 APPEND_TIMEOUT not_stored')
    lane.answer(2, gap, 60)
    lane.tick(300)
    lane.linked(2, 300)
    expect(short(lane.takeActions())).toEqual(['find', 'send 2 0/0'])
  })

  test('the error says why the last try failed', () => {
    const lane = newLane()
    lane.enqueue(batch(1), 0)
    lane.notFound(10, failure('UNREACHABLE', { message: 'connection refused' }))
    lane.tick(10_000)
    const [settled] = lane.takeActions().filter(action => action.type === 'settle')
    expect(settled?.answer).toMatchObject({
      code: 'APPEND_TIMEOUT',
      message: expect.stringContaining('connection refused (UNREACHABLE)'),
      cause: { code: 'UNREACHABLE' },
    })
  })

  test('what is in flight is unknown, and its late answer is nobody’s', () => {
    const lane = inFlight(1)
    lane.tick(900)
    lane.tick(10_000)
    expect(short(lane.takeActions())).toContain('1 APPEND_TIMEOUT unknown')
    lane.answer(1, stored(), 10_001)
    expect(short(lane.takeActions())).toEqual([])
    expect(lane.size).toBe(0)
  })

  test('a link that does not answer is suspected, and a late success counts', () => {
    const lane = inFlight(1)
    lane.tick(1000)
    expect(short(lane.takeActions())).toEqual(['suspect', 'find'])
    lane.answer(1, stored(7), 1001)
    expect(short(lane.takeActions())).toEqual(['1 stored'])
  })

  test('a link that is lost is looked for at once, then ever more slowly', () => {
    const lane = inFlight(1)
    lane.unlinked(1, 5)
    expect(short(lane.takeActions())).toEqual(['find'])
    lane.notFound(5)
    // The second of them is in [15, 30).
    expect(lane.wakeAt()).toBe(5 + 22.5)
    lane.tick(27.5)
    expect(short(lane.takeActions())).toEqual(['find'])
  })
})

test('not leader: nothing is sent elsewhere before all in flight is answered', () => {
  const lane = inFlight(2)
  lane.answer(1, notLeader, 1)
  expect(lane.takeActions()).toEqual([])
  lane.answer(2, notLeader, 1)
  expect(short(lane.takeActions())).toEqual(['find'])
  lane.linked(2, 2)
  expect(short(lane.takeActions())).toEqual(['send 1 0/0', 'send 2 0/1'])
})

test('a better link is taken when all in flight is answered', () => {
  const lane = inFlight(2)
  lane.relink(1)
  lane.enqueue(batch(3), 1)
  lane.answer(1, stored(), 2)
  expect(short(lane.takeActions())).toEqual(['1 stored'])
  lane.answer(2, stored(1), 3)
  lane.linked(2, 4)
  expect(short(lane.takeActions())).toEqual(['2 stored', 'find', 'send 3 0/2'])
})

test('a topic that is gone: what is in flight is waited for, and nothing is sent again', () => {
  const lane = inFlight(3)
  lane.unlinked(1, 1)
  lane.enqueue(batch(4), 1)
  lane.linked(2, 2)
  lane.takeActions()
  lane.permanentFailure(failure('TOPIC_REPLACED'), 3)
  lane.answer(4, stored(), 4)
  expect(short(lane.takeActions())).toEqual(['1 stored'])
  for (const attempt of [5, 6, 7]) lane.answer(attempt, failure('TOPIC_REPLACED'), 5)
  expect(short(lane.takeActions())).toEqual([
    '2 TOPIC_REPLACED unknown',
    '3 TOPIC_REPLACED unknown',
    '4 TOPIC_REPLACED not_stored',
  ])
})

test('a batch is taken back only before it was sent', () => {
  const lane = inFlight(1)
  expect(lane.withdraw(1)).toBe(false)
  lane.enqueue(batch(2, true), 0)
  expect(lane.withdraw(2)).toBe(true)
})

test('closing settles what is left, truly', () => {
  const lane = inFlight(5)
  lane.enqueue(batch(6), 0)
  lane.close(failure('SHUTTING_DOWN'))
  expect(short(lane.takeActions())).toEqual([
    ...[1, 2, 3, 4, 5].map(id => `${id} SHUTTING_DOWN unknown`),
    '6 SHUTTING_DOWN not_stored',
  ])
})

// Connections that lose, delay and outlive their clients; leaders that change and lose what is not committed; refusals,
// throttling, producers that are forgotten. The seed decides which of them and when.
test('against a simulated partition: no duplicates, order kept, every batch settled once and truly', {
  tags: ['slow'],
}, async () => {
  const seeds = Number(process.env.MILLRACE_SIMULATIONS ?? 500)
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 0x7fff_ffff }), seed => {
      expect(simulate(seed).problems).toEqual([])
    }),
    { numRuns: seeds },
  )
})

test('the simulation finds a client that never says that it tries again', () => {
  const finds = (seed: number): boolean =>
    simulate(seed, { flagged: false }).problems.some(problem => problem.endsWith('stored twice'))
  expect(Array.from({ length: 600 }, (_, seed) => seed).some(finds)).toBe(true)
})

test('the simulation reaches what it is for', { tags: ['slow'] }, () => {
  const total = { stored: 0, unknown: 0, notStored: 0, duplicatesRefused: 0, epochs: 0 }
  for (let seed = 0; seed < 300; seed++) {
    const { counts } = simulate(seed)
    for (const key of Object.keys(total) as (keyof typeof total)[]) total[key] += counts[key]
  }
  for (const count of Object.values(total)) expect(count).toBeGreaterThan(50)
})
