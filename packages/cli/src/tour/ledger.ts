/**
 * A ledger is a text file in which the tour's producer logs each acknowledged line, or its consumer each record read.
 * It holds digests instead of contents, and is flushed before its writer exits.
 */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createReadStream, createWriteStream } from 'node:fs'
import { createInterface } from 'node:readline'

/** One record that was acknowledged or read during `millrace tour`. */
export interface LedgerEntry {
  /** The record's sequence number in `millrace tour`, from 0; -1 if it has none. */
  readonly sequence: number
  readonly partition: number
  readonly offset: number
  /** Digest of the record's bytes, from {@link digestOf}. */
  readonly digest: string
}

/** Digests a record's bytes: 64 bits of SHA-256 in hexadecimal, enough to notice any change. */
export function digestOf(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex').slice(0, 16)
}

export interface LedgerWriter {
  add(entry: LedgerEntry): void
  /** Resolves when all logged records are written to the file. */
  close(): Promise<void>
}

export function writeLedger(file: string): LedgerWriter {
  const stream = createWriteStream(file)
  return {
    add({ sequence, partition, offset, digest }) {
      stream.write(`${sequence} ${partition} ${offset} ${digest}\n`)
    },
    async close() {
      stream.end()
      await once(stream, 'close')
    },
  }
}

/** Reads the records that a process of `millrace tour` has logged, in the order they were written. */
export async function readLedger(file: string): Promise<LedgerEntry[]> {
  const entries: LedgerEntry[] = []
  for await (const line of createInterface({ input: createReadStream(file) })) {
    const [sequence, partition, offset, digest] = line.split(' ')
    if (digest === undefined) throw new Error(`${file}: "${line}" is not an entry of a ledger`)
    entries.push({ sequence: Number(sequence), partition: Number(partition), offset: Number(offset), digest })
  }
  return entries
}
