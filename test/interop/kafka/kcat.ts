/** kcat, the command line of librdkafka, copies files through a topic. */
import { execFile, spawn } from 'node:child_process'
import { createReadStream, createWriteStream } from 'node:fs'
import { pipeline } from 'node:stream/promises'
import { promisify } from 'node:util'

export const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const

/** Appends each line of a file to partition 0, once. Rejects with the words of kcat. */
export async function appendLines(
  brokers: readonly string[],
  topic: string,
  file: string,
  codec: string,
  settings: readonly string[] = [],
): Promise<void> {
  const args = ['-P', '-t', topic, '-p', '0', '-z', codec, '-X', 'enable.idempotence=true', '-l', file]
  await run(brokers, [...args, ...settings.flatMap(setting => ['-X', setting])])
}

/** Writes the records of partition 0 to a file, a line each. */
export async function readLines(brokers: readonly string[], topic: string, file: string): Promise<void> {
  await run(brokers, ['-C', '-t', topic, '-p', '0', '-o', 'beginning', '-e', '-q'], file)
}

/** Offset, time, key, length of the value and headers of each record in partition 0. */
export async function listRecords(
  brokers: readonly string[],
  topic: string,
  offset: number,
): Promise<readonly string[]> {
  const args = ['-C', '-t', topic, '-p', '0', '-o', String(offset), '-e', '-q', '-f', '%o %T %k %S %h\n']
  const { stdout } = await promisify(execFile)('kcat', ['-b', brokers.join(), ...args])
  return stdout.split('\n').slice(0, -1)
}

async function run(brokers: readonly string[], args: readonly string[], output?: string): Promise<void> {
  const child = spawn('kcat', ['-b', brokers.join(), ...args], { stdio: ['ignore', 'pipe', 'pipe'] })
  const errors: string[] = []
  child.stderr.setEncoding('utf8').on('data', text => errors.push(text))
  const written = output === undefined ? undefined : pipeline(child.stdout, createWriteStream(output))
  if (written === undefined) child.stdout.resume()
  const code = await new Promise<number | null>((resolve, reject) => child.once('error', reject).once('close', resolve))
  await written
  if (code !== 0) throw new Error(`kcat ended with ${code}: ${errors.join('')}`)
}

/** The number of the first line in which the files differ; 0: they are the same. */
export async function firstDifference(a: string, b: string): Promise<number> {
  const { createInterface } = await import('node:readline')
  const other = createInterface({ input: createReadStream(b) })[Symbol.asyncIterator]()
  let line = 0
  for await (const text of createInterface({ input: createReadStream(a) })) {
    line++
    if ((await other.next()).value !== text) return line
  }
  return (await other.next()).done === true ? 0 : line + 1
}
