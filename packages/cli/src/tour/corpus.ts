/**
 * The lines that the tour appends: a file's lines, repeated as needed. Each is prefixed with a unique sequence number.
 */
import { readFileSync } from 'node:fs'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

export interface Corpus {
  /** Number of lines in the input file. */
  readonly fileLines: number
  readonly length: number
  /** Returns the record value for an input line: its sequence number, a tab and its text. */
  line(sequence: number): Buffer
}

/**
 * @throws CliError when the file cannot be read or has no line
 */
export function loadCorpus(file: string, linesMin: number): Corpus {
  const lines = splitLines(readInput(file))
  if (lines.length === 0) throw new CliError(`${file} has no lines`, EXIT.usage)
  return {
    fileLines: lines.length,
    length: Math.max(lines.length, linesMin),
    line: sequence => Buffer.concat([Buffer.from(`${sequence}\t`), lines[sequence % lines.length] ?? Buffer.of()]),
  }
}

/** Parses the sequence number that prefixes a record of `millrace tour`. Returns -1 if there is none. */
export function sequenceOf(line: Uint8Array): number {
  const tab = line.indexOf(0x09)
  const digits = Buffer.from(line.buffer, line.byteOffset, Math.max(0, tab)).toString('latin1')
  return /^\d{1,15}$/.test(digits) ? Number(digits) : -1
}

function readInput(file: string): Buffer {
  try {
    return readFileSync(file)
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    throw new CliError(`cannot read --input: ${reason}`, EXIT.usage, { cause: error })
  }
}

function splitLines(bytes: Buffer): Buffer[] {
  const lines: Buffer[] = []
  for (let start = 0; start < bytes.length; ) {
    const end = bytes.indexOf(0x0a, start)
    lines.push(bytes.subarray(start, end === -1 ? bytes.length : end))
    start = end === -1 ? bytes.length : end + 1
  }
  return lines
}
