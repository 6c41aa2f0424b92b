/** Keys, certificates and tokens as people save them: they count, or the message names the cause and shows none of them. */
import { createPrivateKey } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { plainWord, readMaterial, type TlsSources, tokenProblem } from '@millrace/credentials'
import { afterAll, describe, expect, test } from 'vitest'
import { createAuthority } from './certificates.ts'

const { cert, key } = await createAuthority('orders', 10)
const other = await createAuthority('other', 10)
const folder = mkdtempSync(join(tmpdir(), 'millrace-pem-'))
afterAll(() => rmSync(folder, { recursive: true }))

const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, 'utf16le')
const [first = '', ...rest] = key.trim().split('\n')

/** What it says, with everything that a program prints of it. */
function refusal(sources: TlsSources): string {
  try {
    readMaterial(sources)
  } catch (error) {
    return inspect(error, { depth: 9 })
  }
  throw new Error('was accepted')
}

const SAVED: readonly (readonly [string, (pem: string) => string | Uint8Array])[] = [
  ['as it is', pem => pem],
  ['with \\n in one line', pem => pem.replaceAll('\n', '\\n')],
  ['with \\r\\n in one line', pem => pem.replaceAll('\n', '\\r\\n')],
  ['with spaces in one line', pem => pem.replaceAll('\n', ' ')],
  ['with Windows line ends', pem => pem.replaceAll('\n', '\r\n')],
  ['indented', pem => pem.replaceAll(/^/gm, '    ')],
  ['in quotes', pem => `"${pem}"`],
  ['with a byte-order mark', pem => `\uFEFF${pem}`],
  ['in UTF-16', utf16],
  ['in UTF-16, read as UTF-8', pem => utf16(pem).toString()],
  ['in UTF-16, read as Latin-1', pem => utf16(pem).toString('latin1')],
  ['without its first dash', pem => pem.slice(1)],
  ['with the dashes of a word processor', pem => pem.replaceAll('-----', '—–')],
  ['after other text', pem => `Bag Attributes\n  friendlyName: orders\n${pem}`],
]

test.each(SAVED)('a text %s counts like a clean one, given directly or in a file', (_, save) => {
  const clean = readMaterial({ ca: cert, cert, key })
  expect(clean).toEqual({ ca: cert, cert, key })
  expect(readMaterial({ ca: save(cert), cert: save(cert), key: save(key) })).toEqual(clean)
  const [certFile, keyFile] = [join(folder, 'own.crt'), join(folder, 'own.key')]
  writeFileSync(certFile, save(cert))
  writeFileSync(keyFile, save(key))
  expect(readMaterial({ ca: `"${certFile}"`, cert: certFile, key: `${keyFile}\n` })).toEqual(clean)
})

test('one file may have key and certificates, and other things', () => {
  const all = `${key}\n-----BEGIN DH PARAMETERS-----\nMEYCQQ==\n-----END DH PARAMETERS-----\n${cert}${other.cert}`
  expect(readMaterial({ ca: all, cert: all, key: all })).toEqual({
    ca: cert + other.cert,
    cert: cert + other.cert,
    key,
  })
})

const encrypted = (type: 'pkcs8' | 'sec1') =>
  createPrivateKey(key).export({ format: 'pem', type: type as 'pkcs8', cipher: 'aes-256-cbc', passphrase: 'x' })

describe('a key that cannot be used is not shown, in no part of the error', () => {
  test.each<readonly [string, string | Uint8Array, string]>([
    ['without its first line', rest.join('\n'), 'its first line, -----BEGIN PRIVATE KEY-----, is missing'],
    ['without its last line', [first, ...rest.slice(0, -1)].join('\n'), '-----END PRIVATE KEY-----, is missing'],
    ['without both', rest.slice(0, -1).join('\n'), 'is not PEM text'],
    ['without both, in one line', rest.slice(0, -1).join(''), 'this is not PEM text'],
    ['of which only a line is there', rest[0]!, 'this is not PEM text'],
    ['as a web key', JSON.stringify(createPrivateKey(key).export({ format: 'jwk' })), 'is not PEM text'],
    ['in base64 once more', Buffer.from(key).toString('base64'), 'is PEM text in base64: decode it first'],
    ['in DER', createPrivateKey(key).export({ format: 'der', type: 'pkcs8' }), 'is binary, as DER'],
    ['with a passphrase', encrypted('pkcs8'), 'is encrypted with a passphrase'],
    ['with a passphrase, in the old form', encrypted('sec1'), 'is encrypted with a passphrase'],
    ['with a letter too few', key.replace('M', ''), 'tls.cert and tls.key cannot be used'],
  ])('%s', (_, damaged, message) => {
    const secrets = rest.slice(0, -1).map(line => line.slice(5, 35))
    const file = join(folder, 'damaged.key')
    writeFileSync(file, damaged)
    for (const source of [damaged, file]) {
      for (const sources of [{ cert, key: source }, { ca: source }, { cert: source, key }]) {
        const said = refusal(sources)
        for (const secret of secrets) expect(said).not.toContain(secret)
      }
    }
    expect(refusal({ cert, key: damaged })).toContain(message)
  })
})

test('a damaged certificate of several is named by its number', () => {
  const damaged = other.cert.replace(/^M.{20}/m, 'MIIB')
  expect(refusal({ ca: cert + damaged + cert })).toContain('tls.ca has 3 certificates: number 2 that cannot be read')
  const cutOff = other.cert.slice(0, -40)
  expect(refusal({ ca: `${cert}${cutOff}\n${cert}` })).toContain('one lacks its first or last line')
})

test('a path that is wrong is shown, since it is no key', () => {
  for (const path of ['ca.pem', 'certs/ca.crt', '/etc/millrace/ca', 'C:\\new\\ca.pem', '/run/secrets/orders-node-1-ca'])
    expect(refusal({ ca: path })).toContain(`tls.ca: there is no such file: cannot read ${path}`)
  expect(refusal({ ca: folder })).toContain(`tls.ca: the file cannot be read (EISDIR): cannot read ${folder}`)
  expect(refusal({ ca: '' })).toContain('tls.ca is empty')
})

describe('a token', () => {
  const token = `millrace_${'a-B_9'.repeat(8)}`
  test.each([
    ['with a line break', `${token}\r\n`],
    ['in quotes', `"${token}"`],
    ['in quotes, with a line break', `'${token}'\n`],
    ['in a file of Windows PowerShell', utf16(`${token}\r\n`).toString()],
    ['in such a file, read as Latin-1', utf16(`${token}\r\n`).toString('latin1')],
    ['with a byte-order mark', `\uFEFF${token}`],
  ])('%s counts like a clean one', (_, text) => expect(plainWord(text)).toBe(token))

  test('with something else beside it is none', () => {
    expect(tokenProblem(plainWord(`${token} ${token}`))).toMatch(/contains spaces/)
    expect(tokenProblem(plainWord('""'))).toBe('is empty')
    expect(tokenProblem(token)).toBeUndefined()
  })
})
