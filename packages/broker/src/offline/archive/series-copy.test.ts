import { BIRTH_INDEX } from '@millrace/raft-node'
import { catalogueOf } from '@millrace/topics/offline'
import { expect, test } from 'vitest'
import { MemoryStore } from '../../testing/memory-store.ts'
import { SeriesCopy } from './series-copy.ts'
import { SeriesWriter } from './series-writer.ts'

const POSITION = { index: BIRTH_INDEX, term: 1, chain: 0, timestamp: 0, nextOffset: 0 }
const BASE = { ...POSITION, configuration: new Uint8Array(), configurationIndex: 0, voidBelow: 0 }

function begin(group: number, snapshot?: { point: typeof POSITION; stateHash: number; hasKept: boolean }) {
  const archive = { store: new MemoryStore(), key: undefined }
  const options = { archive, series: 's', stallMsMax: 3_600_000, over: new AbortController(), warn: () => undefined }
  return SeriesCopy.begin(new SeriesWriter(options), { group, topic: '', partition: 0, base: BASE, snapshot })
}

test('a catalogue that is fetched from its first entry has a state', async () => {
  expect(catalogueOf(await (await begin(0)).state()).topics).toEqual([])
})

test.each(['state', 'kept', 'frames'] as const)(
  'damaged %s from a node is refused, so that the next one is asked',
  async part => {
    const copy = await begin(1, { point: POSITION, stateHash: 0, hasKept: true })
    await expect(copy.add(part, [Buffer.alloc(200, 1)])).rejects.toMatchObject({
      name: 'MillraceError',
      code: 'INTERNAL',
    })
  },
)
