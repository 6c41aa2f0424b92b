/** Key files of token signers: reads an existing public key, or writes a new private key. */
import { generateKeyPairSync } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { mayBeSecret, signerKeyBytes, signerPublicKey } from '@millrace/credentials'
import { MillraceError } from '@millrace/record'
import { CliError, describeError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

/** Only the owner may access a private key file. */
const KEY_MODE = 0o600

/**
 * @returns the public key in the cluster's stored form
 * @throws CliError if the file holds no valid public key
 */
export function readSignerKey(file: string): Uint8Array {
  let text: string
  try {
    text = readFileSync(file, 'utf8')
  } catch (error) {
    const why = mayBeSecret(file) ? 'give the name of a file that has the public key' : describeError(error)
    throw new CliError(`--signer: cannot read the file: ${why}`, EXIT.usage)
  }
  try {
    return signerKeyBytes(signerPublicKey(`--signer ${file}`, text))
  } catch (error) {
    throw error instanceof MillraceError ? new CliError(error.message, EXIT.usage, { cause: error }) : error
  }
}

/**
 * Writes a new private key, and passes its public key to `create`. The file is written first, so that the cluster never
 * has a signer whose key is lost. It is removed if `create` definitely failed.
 *
 * @throws CliError if the file exists or cannot be written
 */
export async function withNewSignerKey(file: string, create: (key: Uint8Array) => Promise<unknown>): Promise<void> {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519')
  try {
    writeFileSync(file, privateKey.export({ type: 'pkcs8', format: 'pem' }), {
      flag: 'wx',
      mode: KEY_MODE,
      flush: true,
    })
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'EEXIST')
      throw new CliError(`--new-signer: ${file} exists, and is not replaced: choose another name`, EXIT.usage)
    throw new CliError(`--new-signer: cannot write ${file}: ${describeError(error)}`, EXIT.failed, { cause: error })
  }
  try {
    await create(signerKeyBytes(publicKey))
  } catch (error) {
    if (!(error instanceof MillraceError && error.outcome === 'unknown')) rmSync(file, { force: true })
    throw error
  }
}
