/** Reads and writes certificates as `NAME.crt` and keys as `NAME.key` (mode 0600). A CA is never overwritten. */
import { X509Certificate } from 'node:crypto'
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Issued } from '@millrace/certificates'
import { certifiedNode, readMaterial } from '@millrace/credentials'
import { type CertificateFacts, certificateFacts } from '../reports/certificate-report.ts'
import { CliError, describeError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

export interface WrittenCertificate extends CertificateFacts {
  readonly cert: string
  readonly key: string
}

const CA = 'ca'
const KEY_MODE = 0o600
const CERT_MODE = 0o644

/** @throws CliError if the folder has no usable CA */
export function readAuthority(dir: string): Issued {
  const [cert, key] = pathsOf(dir, CA)
  for (const path of [cert, key]) {
    if (existsSync(path)) continue
    const advice = 'millrace certs create-ca makes a CA, and --ca-dir names the folder of one'
    throw new CliError(`there is no ${path}: ${advice}`, EXIT.usage)
  }
  try {
    return readMaterial({ cert, key }, 'ca.') as Required<Issued>
  } catch (error) {
    throw new CliError(describeError(error), EXIT.usage, { cause: error })
  }
}

export function writeAuthority(dir: string, issued: Issued): WrittenCertificate {
  const existing = pathsOf(dir, CA).find(path => existsSync(path))
  if (existing !== undefined) {
    const advice = 'a new CA would make all of its certificates useless. Choose another folder with --out'
    throw new CliError(`${existing} exists: ${advice}`, EXIT.usage)
  }
  return write(dir, CA, issued, false)
}

/**
 * @param force replaces an earlier certificate of the same owner
 * @throws CliError if a file exists and may not be replaced
 */
export function writeCertificate(dir: string, name: string, issued: Issued, force: boolean): WrittenCertificate {
  const [cert, key] = pathsOf(dir, name)
  const existing = [cert, key].find(path => existsSync(path))
  if (existing !== undefined) {
    if (!force) throw new CliError(`${existing} exists: --force replaces it, --out names another folder`, EXIT.usage)
    const { owner } = certificateFacts(new X509Certificate(issued.cert))
    // A client certificate may have any file name, even the CA's, so overwrite only a certificate of the same subject.
    if (!existsSync(cert) || ownerIn(cert) !== owner) {
      const advice = 'move it away, or choose another folder with --out'
      throw new CliError(`${existing} does not belong to ${owner}, and is not replaced: ${advice}`, EXIT.usage)
    }
  }
  return write(dir, name, issued, force)
}

function ownerIn(file: string): string | undefined {
  const text = readFileSync(file, 'utf8')
  return text.includes('-----BEGIN CERTIFICATE-----') ? certificateFacts(new X509Certificate(text)).owner : undefined
}

function pathsOf(dir: string, name: string): readonly [cert: string, key: string] {
  return [join(dir, `${name}.crt`), join(dir, `${name}.key`)]
}

/** @param replaces whether to overwrite. If false, the files must not exist, and are removed again on failure */
function write(dir: string, name: string, issued: Issued, replaces: boolean): WrittenCertificate {
  const [cert, key] = pathsOf(dir, name)
  const made: string[] = []
  try {
    mkdirSync(dir, { recursive: true })
    for (const [file, text, mode] of [[key, issued.key, KEY_MODE] as const, [cert, issued.cert, CERT_MODE] as const]) {
      if (replaces) {
        replace(file, text, mode)
        continue
      }
      closeSync(openSync(file, 'wx', mode))
      made.push(file)
      writeFileSync(file, text)
    }
  } catch (error) {
    for (const file of made) rmSync(file, { force: true })
    throw new CliError(`cannot write to ${dir}: ${describeError(error)}`, EXIT.failed, { cause: error })
  }
  return { cert, key, ...certificateFacts(new X509Certificate(issued.cert)) }
}

/** Replaces a file by renaming a new one, because overwriting would keep the old permissions. */
function replace(file: string, text: string, mode: number): void {
  const temporary = `${file}.new`
  rmSync(temporary, { force: true })
  writeFileSync(temporary, text, { flag: 'wx', mode })
  renameSync(temporary, file)
}

/** Whether a node's certificate can be read, and names this cluster. */
export function isCertifiedFor(
  { cert, key }: { readonly cert: string; readonly key: string },
  clusterId: string,
): boolean {
  try {
    return certifiedNode(new X509Certificate(readMaterial({ cert, key }).cert!))?.clusterId === clusterId
  } catch {
    return false
  }
}

/** Advice for an operator whose data folder has a new cluster id, which the old certificate does not name. */
export function newCertificates(clusterId: string): string {
  return `make certificates for this cluster: millrace certs create-ca --cluster-id ${clusterId} --out new, then create-node with --ca-dir new`
}
