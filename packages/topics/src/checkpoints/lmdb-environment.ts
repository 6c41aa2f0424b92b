/** Opens the LMDB environment of a folder, and replaces its file by a copy without stale bytes. */

import {
  chmodSync,
  closeSync,
  existsSync,
  fdatasyncSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { availableBytes } from '@millrace/log-store'
import { setImmediate } from '@millrace/record/real-timers'
import { open, type RootDatabase } from 'lmdb'
import { faultOfLmdbFile } from './lmdb-file-check.ts'
import { COPY_FOLDER, DATA_FILE, DROP_MARKER, dropMarkerOf, LOCK_FILE, openWithLockInMemory } from './lmdb-lock-file.ts'

export type Values = RootDatabase<Buffer, Buffer>

/** File descriptors that an LMDB environment needs at most: data, locks, and another one to write the meta pages. */
const LMDB_FILES = 4
/** Limits per transaction when the LMDB file is copied. Each blocks the process for about 10 ms. */
const STEP = { bytes: 1_048_576, entries: 2_000 }

export class LmdbEnvironment {
  readonly folder: string
  readonly #dropped: Set<number>
  #values: Values | undefined
  #isClosed = false

  constructor(folder: string) {
    this.folder = folder
    this.#values = openValues(folder)
    this.#removeCopy()
    this.#dropped = new Set(readdirSync(folder).flatMap(name => DROP_MARKER.exec(name)?.slice(1).map(Number) ?? []))
  }

  /** The Raft groups whose state was dropped since the LMDB file was last rewritten. Survives restarts. */
  get dropped(): ReadonlySet<number> {
    return this.#dropped
  }

  /**
   * Durably marks Raft groups as dropped. Call it before deleting their entries, so that a crash cannot leave their
   * bytes in freed pages unnoticed.
   */
  markDropped(groups: readonly number[]): void {
    if (groups.length === 0) return
    for (const group of groups) {
      writeFileSync(join(this.folder, dropMarkerOf(group)), '', { mode: 0o600 })
      this.#dropped.add(group)
    }
    flushFolder(this.folder)
  }

  /**
   * The LMDB database. It is reopened lazily after its file was rewritten, so a lack of file descriptors fails only one
   * access.
   */
  get values(): Values {
    if (this.#isClosed) throw new Error('the store is closed')
    this.#values ??= openValues(this.folder)
    return this.#values
  }

  /**
   * Rewrites the LMDB file entry by entry, because LMDB's own copy includes the unused space of pages. No writes may
   * run meanwhile. A crash leaves the old file or the new one, and both have the same entries.
   */
  async rewrite(): Promise<void> {
    const { folder } = this
    assertSpaceFree(folder, statSync(join(folder, DATA_FILE)).size)
    try {
      this.#removeCopy()
      const copy = openValues(join(folder, COPY_FOLDER))
      await copyEntries(this.values, copy).finally(() => copy.close())
      // The data file can be replaced right after this call: LMDB closes it synchronously if no asynchronous read or
      // write is pending.
      const closed = this.values.close()
      this.#values = undefined
      renameSync(join(folder, COPY_FOLDER, DATA_FILE), join(folder, DATA_FILE))
      flushFolder(folder)
      await closed
      for (const group of this.#dropped) rmSync(join(this.folder, dropMarkerOf(group)), { force: true })
      this.#dropped.clear()
    } finally {
      this.#removeCopy()
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#values?.close()
  }

  #removeCopy(): void {
    rmSync(join(this.folder, COPY_FOLDER), { recursive: true, force: true })
  }
}

async function copyEntries(from: Values, to: Values): Promise<void> {
  let start: Buffer | undefined
  do {
    await new Promise(resolve => setImmediate(resolve))
    start = to.transactionSync(() => copyStep(from, to, start))
  } while (start !== undefined)
}

/**
 * Copies one batch of LMDB entries.
 * @returns the first key not yet copied
 */
function copyStep(from: Values, to: Values, start: Buffer | undefined): Buffer | undefined {
  const copied = { bytes: 0, entries: 0 }
  for (const { key, value } of from.getRange({ start: start ?? Buffer.alloc(1) })) {
    if (copied.bytes >= STEP.bytes || copied.entries++ >= STEP.entries) return Buffer.from(key)
    to.putSync(key, value)
    copied.bytes += value.length
  }
  return undefined
}

function openValues(folder: string): Values {
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const file = join(folder, DATA_FILE)
  const fault = faultOfLmdbFile(file)
  if (fault !== undefined) throw new Error(`${DATA_FILE}: ${fault}`)
  if (existsSync(file)) flushFile(file)
  // Sync the folder first: a power cut must not undo the rename of a rewritten file that has new commits.
  flushFolder(folder)
  assertFilesFree(folder)
  return openWithLockInMemory(folder, path => {
    // Without `noSubdir`, a folder whose name holds a dot would be taken for a file.
    const options = {
      path,
      noSubdir: false,
      encoding: 'binary',
      keyEncoding: 'binary',
      overlappingSync: false,
    } as const
    const opened: Values = open<Buffer, Buffer>(options)
    for (const name of [DATA_FILE, LOCK_FILE]) makePrivate(join(path, name))
    return opened
  })
}

/** LMDB creates world-readable files. Files owned by another user keep their mode. */
function makePrivate(path: string): void {
  const { mode, uid } = statSync(path)
  if ((mode & 0o077) !== 0 && uid === process.getuid?.()) chmodSync(path, 0o600)
}

/**
 * LMDB crashes the process when it runs out of file descriptors for the second time, so it is not called while there
 * are too few.
 */
function assertFilesFree(folder: string): void {
  const taken: number[] = []
  try {
    while (taken.length < LMDB_FILES) taken.push(openSync(folder, 'r'))
  } finally {
    for (const file of taken) closeSync(file)
  }
}

/** Free disk space that a small transaction needs at most. LMDB copies each page that it changes. */
const COMMIT_FREE_BYTES_MIN = 262_144

/**
 * Throws if the disk is too full for a commit. Checked in advance because LMDB would print its own error to the
 * terminal.
 */
export function assertSpaceFree(folder: string, bytes = 0): void {
  if (availableBytes(statfsSync(folder)) < bytes + COMMIT_FREE_BYTES_MIN) throw new Error('no space left on the disk')
}

function flushFile(path: string): void {
  const file = openSync(path, 'r+')
  try {
    fdatasyncSync(file)
  } finally {
    closeSync(file)
  }
}

function flushFolder(path: string): void {
  if (process.platform === 'win32') return
  const folder = openSync(path, 'r')
  try {
    fsyncSync(folder)
  } finally {
    closeSync(folder)
  }
}
