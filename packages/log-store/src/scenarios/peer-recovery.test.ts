/** Tests how a store at feature level 21 handles a damaged last write, and persists unfit replicas and witness numbers. */
import { describe, expect, test, vi } from 'vitest'
import type { LogStore } from '../contract/log-store.ts'
import { FaultDisk, ManualClock, openOn, seededRandom, TestLog, testBase, written } from '../testing/index.ts'

const GROUP = 3
const PEER = 2
const ALLOWED = { allowsPeerRecovery: true }
const LAST = Buffer.alloc(2_000, 'last')
const UNLIMITED = Number.MAX_SAFE_INTEGER

async function create(store: LogStore, group = GROUP) {
  return await store.create(group, { replicaId: 1, base: testBase(), ballot: { term: 5, vote: 1 } })
}

describe.each(['a segment', 'the journal'])('the last write to %s', place => {
  const inJournal = place === 'the journal'

  /** @param change gets the file, the position of the write, and that of its payload */
  async function recovered(change: (file: Uint8Array, write: number, payload: number) => unknown, options = ALLOWED) {
    const disk = new FaultDisk(seededRandom(1))
    const store = await openOn(disk, { segmentBytesMax: 100_000, ...(inJournal && { journal: { savedWritesMin: 0 } }) })
    const log = await create(store)
    const frames = new TestLog(GROUP, testBase())
    for (const payload of [Buffer.from('a'), Buffer.from('b'), LAST]) {
      if (payload === LAST && inJournal) await vi.waitUntil(() => store.stats().isJournalOpen)
      await written(log, { frames: [frames.next({ payload })], commit: 1 })
    }
    const killed = disk.kill()
    const path = killed.files().find(file => Buffer.from(killed.contentOf(file)).includes(LAST))!
    expect(path.includes('journal')).toBe(inJournal)
    const file = Buffer.from(killed.contentOf(path))
    const changed = change(file, file.lastIndexOf(inJournal ? 'MLJ1' : 'MLR1'), file.indexOf(LAST))
    killed.replace(path, changed instanceof Uint8Array ? changed : file)
    const { last, uncertainUntil, ballot } = (await openOn(killed, options)).groups()[0]!.recovered
    expect(last.index).toBe(3)
    // The doubt outlasts its evidence.
    expect((await openOn(killed.kill(), options)).groups()[0]!.recovered.uncertainUntil?.isDoubt).toBe(
      uncertainUntil?.isDoubt,
    )
    return { uncertainUntil, term: ballot.term }
  }

  const flip = (file: Uint8Array, at: number): void => void file.set([file[at]! ^ 1], at)
  const DROPPED = { uncertainUntil: undefined, term: 5 }
  const UNKNOWN = { uncertainUntil: { index: UNLIMITED, term: 5, isDoubt: true }, term: 6 }

  test('is dropped if a crash has torn it', async () => {
    expect(await recovered((file, _, payload) => file.fill(0, payload + 100, payload + 1_200))).toEqual(DROPPED)
    expect(await recovered((file, write) => file.fill(0, write, write + 512))).toEqual(DROPPED)
    expect(await recovered((file, _, payload) => file.subarray(0, payload + 700))).toEqual(DROPPED)
  })

  test('leaves a doubt if a bit has flipped', async () => {
    const known = { uncertainUntil: { index: 4, term: 5, isDoubt: true }, term: 5 }
    expect(await recovered((file, _, payload) => flip(file, payload))).toEqual(inJournal ? UNKNOWN : known)
    expect(await recovered((file, write) => flip(file, write + 30))).toEqual(UNKNOWN)
  })

  test('is always dropped below feature level 21', async () => {
    expect(await recovered((file, _, payload) => flip(file, payload), { allowsPeerRecovery: false })).toEqual(DROPPED)
  })
})

describe('the number for a witness', () => {
  /** A store whose number has risen to 1, and has been heard. */
  async function witnessed() {
    const disk = new FaultDisk(seededRandom(2))
    const first = await openOn(disk, ALLOWED)
    first.peerRecovery!.witnesses.compare(PEER, 0, false)
    await first.close()
    const clock = new ManualClock()
    const store = await openOn(disk, { ...ALLOWED, clock })
    const { witnesses } = store.peerRecovery!
    expect(witnesses.told(PEER)).toBe(1)
    return { disk, clock, store, witnesses }
  }

  test('does not rise while the witness is absent', async () => {
    const { disk, store } = await witnessed()
    await create(store)
    await store.close()
    expect((await openOn(disk, ALLOWED)).peerRecovery!.witnesses.told(PEER)).toBe(1)
  })

  test('is sent only when it is durable, and accuses the copy from before', async () => {
    const { disk, clock, witnesses } = await witnessed()
    const copy = disk.clone()
    expect([witnesses.compare(PEER, 1, false), witnesses.told(PEER)]).toEqual(['current', 1])
    clock.advance(1_000)
    await vi.waitUntil(() => witnesses.told(PEER) === 2)
    const compare = async (on: FaultDisk) => (await openOn(on, ALLOWED)).peerRecovery!.witnesses.compare(PEER, 2, false)
    expect([await compare(disk.losePower()), await compare(copy)]).toEqual(['current', 'goneBack'])
  })

  test('survives damage to any byte of the mark', async () => {
    const { disk, store, witnesses } = await witnessed()
    witnesses.compare(PEER, 1, false)
    await store.close()
    for (const path of ['log/mark-a', 'log/mark-b'])
      for (let at = 0; at < disk.contentOf(path).length; at += 8) {
        const damaged = disk.clone()
        damaged.contentOf(path)[at]! ^= 1
        expect((await openOn(damaged, ALLOWED)).peerRecovery!.witnesses.compare(PEER, 2, false)).toBe('current')
      }
  })

  test('of a new folder is above all numbers of the earlier ones', async () => {
    const { store, witnesses } = await witnessed()
    await store.peerRecovery!.startFolder(4)
    expect([PEER, PEER + 1].map(peer => witnesses.told(peer))).toEqual([2 ** 34, 2 ** 34])
  })
})

test('a replica stays unfit until an operator accepts it, and is then in doubt like all that are created', async () => {
  const disk = new FaultDisk(seededRandom(3))
  const first = await openOn(disk, ALLOWED)
  await create(first)
  await first.peerRecovery!.markUnfit([GROUP], 'olderFolder')
  const lost = disk.losePower()
  const second = await openOn(lost, ALLOWED)
  expect(second.peerRecovery!.unfitCause(GROUP)).toBe('olderFolder')
  expect(await second.peerRecovery!.acceptOlderFolder()).toEqual([GROUP])
  await second.close()

  const store = await openOn(lost, ALLOWED)
  const { witnesses } = store.peerRecovery!
  expect(store.peerRecovery!.unfitGroups()).toEqual([])
  expect([witnesses.compare(PEER, 7, false), witnesses.compare(PEER, 8, false)]).toEqual(['adopted', 'goneBack'])
  await create(store, GROUP + 1)
  store.peerRecovery!.caughtUp()
  await create(store, GROUP + 2)
  expect(store.groups().map(({ recovered }) => recovered.uncertainUntil?.isDoubt)).toEqual([true, true, undefined])
})
