/** Parses the Ed25519 PEM keys of token signers. Errors never quote the key text. */
import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto'
import { MillraceError } from '@millrace/record'
import { type PemBlock, pemBlocks, pemProblem } from './pem.ts'
import { plainText } from './secret-text.ts'

const NEW_KEY =
  'make one with millrace tokens create NAME --new-signer FILE, or with openssl genpkey -algorithm ed25519'
const OPENSSH = /\b(?:ssh-(?:ed25519|rsa|dss)|ecdsa-sha2-\w+) AAAA|BEGIN (?:SSH2|OPENSSH) /

/**
 * @param name names the input in error messages
 * @throws MillraceError INVALID_ARGUMENT unless the text is an Ed25519 private key
 */
export function signerPrivateKey(name: string, content: string): KeyObject {
  const text = keyText(name, content)
  const block = blockOf(name, text, 'PRIVATE KEY')
  if (block.isEncrypted)
    throw invalid(`${name} is encrypted with a passphrase: pass createPrivateKey({ key, passphrase }) of node:crypto`)
  return parsed(name, () => createPrivateKey(block.text))
}

/**
 * @param name names the input in error messages
 * @throws MillraceError INVALID_ARGUMENT unless the text is an Ed25519 public key
 */
export function signerPublicKey(name: string, content: string): KeyObject {
  const text = keyText(name, content)
  if (text.includes('PRIVATE KEY')) {
    const advice = 'openssl pkey -in KEY -pubout -out KEY.pub writes its public key'
    throw invalid(`${name} has a private key, which only the program that signs may have: ${advice}`)
  }
  const block = blockOf(name, text, 'PUBLIC KEY')
  return parsed(name, () => createPublicKey(block.text))
}

/** @throws MillraceError INVALID_ARGUMENT for a key of another algorithm */
export function checkEd25519(name: string, algorithm: string | undefined): void {
  if (algorithm?.toLowerCase() === 'ed25519') return
  throw invalid(`${name} is a key for ${algorithm?.toUpperCase()}, and signers need Ed25519: ${NEW_KEY}`)
}

/** The raw 32 bytes of a public key, as the cluster stores them. */
export function signerKeyBytes(publicKey: KeyObject): Uint8Array {
  return Buffer.from(publicKey.export({ format: 'jwk' }).x ?? '', 'base64url')
}

/** Rebuilds a public key from its raw 32 bytes. */
export function signerKeyFrom(bytes: Uint8Array): KeyObject {
  const x = Buffer.from(bytes).toString('base64url')
  return createPublicKey({ format: 'jwk', key: { kty: 'OKP', crv: 'Ed25519', x } })
}

function keyText(name: string, content: string): string {
  const text = plainText(content)
  if (!OPENSSH.test(text)) return text
  throw invalid(`${name} is in the format of OpenSSH, with which libraries for JWTs cannot sign: ${NEW_KEY}`)
}

function blockOf(name: string, text: string, kind: string): PemBlock {
  const [block, ...others] = pemBlocks(text).filter(({ label }) => label.endsWith(kind))
  if (block === undefined) throw invalid(`${name} ${pemProblem(text, kind)}`)
  if (others.length > 0) throw invalid(`${name} has ${others.length + 1} keys, and a signer has one`)
  return block
}

function parsed(name: string, parse: () => KeyObject): KeyObject {
  let key: KeyObject
  try {
    key = parse()
  } catch (cause) {
    throw invalid(`${name} is damaged: the text between its first and last line is not a key`, cause)
  }
  checkEd25519(name, key.asymmetricKeyType)
  return key
}

function invalid(message: string, cause?: unknown): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', message, { cause })
}
