/**
 * Damages the journal of a crashed store. A group that loses acknowledged entries must get an uncertain end that covers them,
 * and no group may return an entry that it never had.
 */
import { JOURNAL_BLOCK_BYTES as BLOCK, encodeJournalRecord, parseJournalFileName } from '../files/journal-record.ts'
import { CrashViolation } from './crash-model.ts'
import { JournaledStore } from './journaled-store.ts'
import { readAll } from './log-store-contract.ts'
import { openOn } from './store-on.ts'
import { TestLog } from './test-log.ts'

/** The groups of each record. */
const RECORDS: readonly (readonly number[])[] = [[0, 1, 2], [1], [0], [0]]
/** Each keeps a random part of the unsynced changes. */
const POWER_CUTS = 8

interface JournalDamage {
  readonly name: string
  /** Null: the file is missing. */
  readonly bytes: Uint8Array | null
  /** Whether groups that have lost nothing may become uncertain too. */
  readonly isWide?: boolean
}

/**
 * @param step a bit is flipped in every `step`th byte
 * @returns the number of damaged disks
 * @throws CrashViolation
 */
export async function exploreJournalDamage(step: number): Promise<number> {
  let disks = 0
  for (const isMarked of [false, true]) {
    const at = await JournaledStore.open()
    for (const groups of RECORDS) await at.append(...groups)
    if (isMarked) await at.advance(1_000)
    for (const damage of damagesOf(at, isMarked, step)) {
      const wrong = await judge(at, damage)
      if (wrong !== null)
        throw new CrashViolation(`journal ${isMarked ? 'before' : 'after'} the mark, ${damage.name}: ${wrong}`)
      disks++
    }
  }
  await checkRemovedFileStaysAway()
  return disks
}

/** With a damaged segment, a file that comes back would extend a log beyond the end that a start has reported. */
async function checkRemovedFileStaysAway(): Promise<void> {
  for (let seed = 1; seed <= POWER_CUTS; seed++) {
    const at = await JournaledStore.open({}, seed)
    await at.append(0, 1, 2)
    while (at.files.length > 0) await at.advance(10_000)
    const disk = at.disk.kill()
    await openOn(disk)
    const [file] = disk.losePower().files('log/journal/')
    if (file !== undefined) throw new CrashViolation(`${file} has come back after a start without it`)
  }
}

function* damagesOf(at: JournaledStore, isMarked: boolean, step: number): Generator<JournalDamage> {
  yield* forgeriesOf(at)
  const sound = at.disk.contentOf(at.files[0]!)
  // Without the mark, damage of the last record looks like an interrupted write, as in a segment.
  const proven = RECORDS.length - (isMarked ? 0 : 1)
  for (let position = 0; position < proven * BLOCK; position += step) {
    const bytes = Uint8Array.from(sound)
    bytes[position]! ^= 1 << (position % 8)
    yield { name: `a flipped bit at ${position}`, bytes }
  }
  for (let from = 0; from < proven; from++) {
    for (let to = from + 1; to <= proven; to++) {
      const bytes = Uint8Array.from(sound).fill(0, from * BLOCK, to * BLOCK)
      yield { name: `zeroes in blocks [${from}, ${to})`, bytes, isWide: !isMarked && to > from + 1 }
    }
    if (isMarked) yield { name: `a cut in block ${from}`, bytes: sound.slice(0, from * BLOCK + 100) }
  }
  const headersOnly = sound.map((byte, position) => (position % BLOCK === 100 ? ~byte : byte))
  yield { name: 'a wrong byte behind every header', bytes: headersOnly, isWide: !isMarked }
  if (isMarked) yield { name: 'a missing file', bytes: null }
}

/** Stale records behind the end, which differ in one field from a record that would continue a log. */
function* forgeriesOf({ disk, files, logs }: JournaledStore): Generator<JournalDamage> {
  const { salt } = parseJournalFileName(files[0]!.split('/').at(-1)!)!
  const place = { number: RECORDS.length + 1, salt, position: RECORDS.length * BLOCK }
  const frame = new TestLog(0, logs[0]!.end).next()
  const claim = {
    group: 0,
    replicaId: 9,
    generation: 1,
    lastIndex: frame.header.index,
    lastTerm: 1,
    ballotTerm: 0,
    commit: 1,
  }
  for (const other of [{ salt: salt.map(byte => ~byte) }, { position: 0 }, { replicaId: 8 }, { generation: 0 }]) {
    const write = { claim: { ...claim, ...other }, frames: [frame], bytes: frame.bytes.length }
    const record = encodeJournalRecord({ ...place, ...other }, [], [write])
    const bytes = Buffer.concat([disk.contentOf(files[0]!).subarray(0, place.position), record])
    yield { name: `a record with another ${Object.keys(other)}`, bytes }
  }
}

/** @returns the broken promise, or null */
async function judge(at: JournaledStore, { bytes, isWide }: JournalDamage): Promise<string | null> {
  const disk = at.disk.clone()
  disk.replace(at.files[0]!, bytes)
  await openOn(disk)
  // The first start moves the mark past the damage, so it must store its verdict.
  const store = await openOn(disk.losePower())
  if (store.groups().length < at.logs.length) return 'a group was refused'
  for (const log of store.groups()) {
    const expected = at.acknowledged[log.group]!
    const found = await readAll(log)
    if (found.some((frame, i) => Buffer.compare(frame, expected[i]?.bytes ?? new Uint8Array()) !== 0))
      return `group ${log.group} has an entry that it never had`
    const lostUpTo = found.length < expected.length ? expected.at(-1)!.header.index : 0
    const uncertainUpTo = log.recovered.uncertainUntil?.index ?? 0
    if (uncertainUpTo < lostUpTo) return `group ${log.group} has lost entries in silence`
    if (uncertainUpTo > lostUpTo && isWide !== true) return `group ${log.group} is uncertain of more than it has lost`
  }
  return null
}
