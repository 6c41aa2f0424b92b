import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { openArchive } from './archive.ts'
import { ObjectBuffer, openObject } from './object-seal.ts'

const KEY = 'Zm9vYmFyZm9vYmFyZm9vYmFyZm9vYmFyZm9vYmFyZm8='
const CONTENT = [Buffer.from('the secret '), Buffer.from('of a customer')]

function sealObject(name: string, content: readonly Uint8Array[], key: string | undefined): Uint8Array {
  const buffer = new ObjectBuffer(100)
  for (const piece of content) buffer.push(piece)
  return buffer.seal(name, key)
}

describe.each([undefined, KEY])('an object with the key %s', key => {
  const object = Buffer.from(sealObject('a/1', CONTENT, key))

  test('opens, also if it is empty', () => {
    expect(openObject('a/1', object, key).toString()).toBe('the secret of a customer')
    expect(object.includes('secret')).toBe(key === undefined)
    expect(openObject('a/1', sealObject('a/1', [], key), key)).toHaveLength(0)
  })

  test('is refused under another name', () => {
    expect(() => openObject('a/2', object, key)).toThrow('under another name')
  })

  test('is refused if any byte is changed, or if it is cut off anywhere', () => {
    const refusal = expect.objectContaining({ name: 'BackupError' })
    for (let at = 0; at < object.length; at++) {
      expect(() => openObject('a/1', object.with(at, object[at]! ^ 1), key)).toThrow(refusal)
      expect(() => openObject('a/1', object.subarray(0, at), key)).toThrow(refusal)
    }
  })
})

test.each([
  [KEY, undefined, 'is encrypted'],
  [KEY, `${KEY}x`, 'with another key'],
  [undefined, KEY, 'is not encrypted'],
])('an object with the key %s is not opened with %s', (written, read, message) => {
  expect(() => openObject('a/1', sealObject('a/1', CONTENT, written), read)).toThrow(message)
})

function keyIn(content: string | Uint8Array): Promise<string | undefined> {
  const file = join(temporaryFolder(), 'archive.key')
  writeFileSync(file, content)
  return openArchive('file:///archive', file).then(({ key }) => key)
}

test('a key file may have a line break or a byte-order mark', async () => {
  for (const content of [KEY, `${KEY}\r\n`, `\ufeff${KEY}\n`, Buffer.from(`\ufeff${KEY}\r\n`, 'utf16le')])
    expect(await keyIn(content)).toBe(KEY)
})

test('a password, raw bytes, and a key in place of its file are refused without being shown', async () => {
  for (const content of ['', 'hunter2', Buffer.alloc(32, 0xf0), `${KEY}\n${KEY}`])
    await expect(keyIn(content)).rejects.toThrow(/^--key-file: expected one line of at least 32 random characters; /)
  await expect(openArchive('file:///archive', KEY)).rejects.toThrow(/^--key-file: the file cannot be read \(ENOENT\); /)
})
