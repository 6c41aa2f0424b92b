import { Fifo, keyHash } from '@millrace/record'
import { describe, expect, test, vi } from 'vitest'
import { MEMBER, OneMemberGroup } from '../../../testing/one-member-group.ts'
import { keyIdOf } from '../tables/paused-keys.ts'

/** These two have the same CRC-32. */
const [ANN, TWIN] = ['plumless', 'buckeroo']
const BOB = 'bob'
const idOf = (name: string) => keyIdOf(Buffer.from(name))

function groupOf(order: 'key' | 'none', names: readonly string[]) {
  const hashes = names.map(name => keyHash(Buffer.from(name)))
  const group = new OneMemberGroup({ order, storesKeys: true, mayPostpone: true }, hashes)
  group.digests = names.map(name => idOf(name).digest)
  const set = (name: string, isPaused: boolean): void => {
    group.leader.exclusive.setPaused({ key: idOf(name), isPaused })
    group.take(0)
  }
  return { group, pause: (name: string) => set(name, true), resume: (name: string) => set(name, false) }
}

describe.each(['key', 'none'] as const)('with the order %s', order => {
  test.for([false, true])('a pause holds its key, and none with the same hash (new leader: %s)', isNew => {
    expect(idOf(ANN).hash).toBe(idOf(TWIN).hash)
    const { group, pause, resume } = groupOf(order, [ANN, TWIN, BOB, ANN, TWIN])
    pause(ANN)
    if (isNew) group.elect()
    expect(group.take()).toEqual([1, 2, 4])
    expect(group.leader.dispatcher.reports.countBehindWaiting()).toBe(2)
    group.settle([1, 2, 4])
    resume(TWIN)
    expect(group.take(100, 1_000)).toEqual([])
    resume(ANN)
    expect(group.take()).toEqual([0, 3])
  })

  test('two paused keys with one hash resume separately', () => {
    const { group, pause, resume } = groupOf(order, [ANN, TWIN, ANN, TWIN])
    pause(ANN)
    group.take(0)
    pause(TWIN)
    expect(group.take()).toEqual([])
    resume(TWIN)
    expect(group.take()).toEqual([1, 3])
  })

  test("a handler's pause costs no attempt, and the key resumes with that record", () => {
    const { group, resume } = groupOf(order, [ANN, ANN, BOB])
    expect(group.take(1)).toEqual([0])
    group.settle([0], 'returned', { pauses: idOf(ANN) })
    expect(group.take()).toEqual([2])
    expect([group.state.listed.size, group.state.paused.size]).toEqual([0, 1])
    resume(ANN)
    expect(group.take()).toEqual([0, 1])
  })

  test.for(['a resume', 'a new leader'])("a handler's pause after %s only returns the record", event => {
    const { group, resume } = groupOf(order, [ANN])
    group.take()
    if (event === 'a resume') resume(ANN)
    else group.elect()
    group.settle([0], 'returned', { pauses: idOf(ANN) })
    group.take(0)
    expect(group.take()).toEqual([0])
    group.settle([0], 'returned', { pauses: idOf(ANN) })
    group.take(0)
    expect(group.take()).toEqual([])
  })

  test('members are asked to return the records of a paused key', () => {
    const { group, pause } = groupOf(order, [ANN, BOB, ANN])
    group.take()
    pause(ANN)
    group.take(0)
    expect(group.leader.takeMessages()).toContainEqual({
      member: MEMBER,
      message: { type: 'recalled', fence: 1, offsets: [0, 2] },
    })
  })

  test('a record that returns after a resume is queued without a search through the backlog', () => {
    const { group, pause } = groupOf(order, Array(500).fill(ANN))
    pause(ANN)
    group.take()
    const { stopped, scan } = group.leader.dispatcher
    // This record's key has not been read at the resume.
    group.keys.push(idOf(ANN).hash)
    scan.add([order === 'key' ? idOf(ANN).hash : 0], undefined, [idOf(ANN).hash])
    using insert = vi.spyOn(Fifo.prototype, 'insert')
    stopped.resumed(idOf(ANN))
    expect(insert).not.toHaveBeenCalled()
  })

  test('records that a fold has removed no longer wait for the resume', () => {
    const { group, pause } = groupOf(order, [ANN, ANN, ANN])
    pause(ANN)
    expect(group.take()).toEqual([])
    group.digests = group.digests.map((digest, offset) => (offset === 2 ? digest : undefined))
    group.leader.dispatcher.stopped.followFold(3)
    expect(group.take()).toEqual([0, 1])
  })

  test('a seek keeps a pause', () => {
    const { group, pause } = groupOf(order, [ANN, BOB])
    pause(ANN)
    group.leader.exclusive.seek(0)
    expect(group.take()).toEqual([1])
  })
})
