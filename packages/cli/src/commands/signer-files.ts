/** The key files of signers: the public key that somebody brings, or a new private key. */
import { generateKeyPairSync } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { mayBeSecret, signerKeyBytes, signerPublicKey } from '@millrace/credentials'
import { MillraceError } from '@millrace/record'
import { CliError, describeError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

/** For its owner only. */
const KEY_MODE = 0o600

/** @returns the key as the cluster keeps it @throws CliError saying what the file has instead */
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
 * Writes a new private key, and hands its public key to `create`. The file comes first, so that the cluster never has a
 * signer whose key is lost. It is removed if the cluster certainly did not take the key.
 *
 * @throws CliError if the file exists or cannot be written; what `create` throws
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
