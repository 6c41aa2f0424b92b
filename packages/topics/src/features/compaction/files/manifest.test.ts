import { crc32 } from '@millrace/record'
import { expect, test } from 'vitest'
import { foldFrames, framesOf } from '../../../testing/folds.ts'
import { decodeManifest, KeptDamage } from './manifest.ts'

const { manifest } = await foldFrames(framesOf([['a=1', 'b=1']]))
const file = manifest.files[0]!

function decodeText(json: string): unknown {
  return decodeManifest(Buffer.from(`MLC1 ${crc32(Buffer.from(json)).toString(16).padStart(8, '0')}\n${json}`))
}

test('a manifest of feature level 19 gets the fields that it lacks', () => {
  const { start, end, tombstonesBelow, files } = manifest
  expect(decodeText(JSON.stringify({ start, end, tombstonesBelow, files }))).toEqual(manifest)
})

test.each([
  '{',
  'null',
  '{}',
  ...[{ end: -1 }, { start: '0' }, { files: {} }, { files: [null] }].map(wrong =>
    JSON.stringify({ ...manifest, ...wrong }),
  ),
  ...[
    { sha256: 1 },
    { seed: null },
    { ages: [1] },
    { bytes: 1e30 },
    { tablePosition: 2 ** 40 },
    { bytes: 1 },
    { first: 9 },
  ].map(wrong => JSON.stringify({ ...manifest, files: [{ ...file, ...wrong }] })),
])('a manifest with a correct checksum and invalid content is damaged: %#', json => {
  expect(() => decodeText(json)).toThrow(KeptDamage)
})
