/**
 * Keeps the state of the night and the output of its suites in a folder. A crash or a power cut must leave either the old
 * state or the new one, and a damaged state must never be read as results.
 */
import { createHash } from 'node:crypto'
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import type { Night } from './night.ts'

/** Raise this number when `Night` changes. The checksum then rejects older files. */
const FORMAT = 1
/** A running night saves much more often. The id in an older file may belong to another process, such as after a reboot. */
const OWNER_MS_MAX = 60_000

export class NightFolder {
  readonly statePath: string
  readonly logsPath: string
  readonly earlierLogsPath: string
  readonly #ownerPath: string

  constructor(path: string) {
    this.statePath = join(path, 'state')
    this.logsPath = join(path, 'logs')
    this.earlierLogsPath = join(path, 'earlier-logs')
    this.#ownerPath = join(path, 'owner')
    mkdirSync(this.logsPath, { recursive: true })
  }

  /** Returns the id of another process that is running a night in this folder. */
  otherOwner(): number | undefined {
    const stats = statSync(this.#ownerPath, { throwIfNoEntry: false })
    if (stats === undefined || Date.now() - stats.mtimeMs > OWNER_MS_MAX) return undefined
    const pid = Number(readFileSync(this.#ownerPath, 'utf8'))
    return pid > 0 && pid !== process.pid && isAlive(pid) ? pid : undefined
  }

  load(): Night | 'damaged' | undefined {
    if (!existsSync(this.statePath)) return undefined
    const [checksum, json = ''] = readFileSync(this.statePath, 'utf8').split('\n')
    return checksum === checksumOf(json) ? (JSON.parse(json) as Night) : 'damaged'
  }

  /** Saves the state, and marks this process as the folder's owner. */
  save(night: Night): void {
    const json = JSON.stringify(night)
    writeFileSync(this.#ownerPath, String(process.pid))
    writeFileSync(`${this.statePath}.new`, `${checksumOf(json)}\n${json}\n`, { flush: true })
    renameSync(`${this.statePath}.new`, this.statePath)
  }

  release(): void {
    rmSync(this.#ownerPath, { force: true })
  }

  log(suite: string, line: string): void {
    appendFileSync(join(this.logsPath, `${suite}.txt`), `${line}\n`)
  }

  /** Keeps the logs of the last night, and removes those of the night before it. */
  rotateLogs(): void {
    rmSync(this.earlierLogsPath, { recursive: true, force: true })
    renameSync(this.logsPath, this.earlierLogsPath)
    mkdirSync(this.logsPath)
  }
}

function checksumOf(json: string): string {
  return createHash('sha256').update(`${FORMAT} ${json}`).digest('hex')
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}
