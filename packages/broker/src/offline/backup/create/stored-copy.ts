/**
 * The files of one Raft group in a backup that is being made. Later frames can be added to them, and the state is brought
 * up to the last frame at the end.
 *
 * Invariant: the file of frames ends at `end`, also after a call has failed.
 */
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { join } from 'node:path'
import type { LogPosition } from '@millrace/log-store'
import type { StoredState } from '@millrace/topics'
import { encodeStateSnapshot, GroupReplay, readState } from '@millrace/topics/offline'
import { BackupError } from '../backup-error.ts'
import { FrameScanner } from '../frame-scanner.ts'
import { scanGroup } from '../group-scan.ts'
import { type BackupGroup, baseText, groupFiles, partsOf, positionOf } from '../manifest.ts'
import { type Copy, type CopyHead, type CopyPart, FrameChain, incomplete, type Pieces } from './copy.ts'
import type { PartialFolder } from './partial-folder.ts'

/** The position of the state file, and the end of the frames that it covers. */
interface StatePoint {
  readonly point: LogPosition
  readonly hash: number
  readonly framesBytes: number
}

export class StoredCopy implements Copy {
  readonly #folder: PartialFolder
  readonly #head: CopyHead
  readonly #files: ReturnType<typeof groupFiles>
  readonly #chain: FrameChain
  readonly #hashes = { state: createHash('sha256'), kept: createHash('sha256'), frames: createHash('sha256') }
  #framesBytes = 0
  /** Undefined for a Raft group that is fetched from its first entry, until it is verified. */
  #state: StatePoint | undefined
  #verified: BackupGroup | undefined

  private constructor(folder: PartialFolder, head: CopyHead) {
    const { group, snapshot } = head
    this.#folder = folder
    this.#head = head
    this.#files = groupFiles(group)
    this.#chain = new FrameChain(head)
    this.#state = snapshot && { point: snapshot.point, hash: snapshot.stateHash, framesBytes: 0 }
  }

  /** Replaces the files of a Raft group by an empty log. */
  static async begin(folder: PartialFolder, head: CopyHead): Promise<StoredCopy> {
    const stored = new StoredCopy(folder, head)
    for (const file of Object.values(stored.#files)) await folder.delete(file)
    await folder.append(stored.#files.frames, [])
    return stored
  }

  get end(): LogPosition {
    return this.#chain.end
  }

  add(part: CopyPart, pieces: Pieces): Promise<void> {
    return this.#folder.append(this.#files[part], this.#hashed(part, part === 'frames' ? this.#frames(pieces) : pieces))
  }

  /** The state after the last frame. @throws MillraceError if the files are not intact */
  async state(): Promise<StoredState> {
    const copied = await this.#copiedState()
    if (copied !== undefined && this.#state!.point.index === this.end.index) return copied
    const replay = new GroupReplay(this.#head.group, this.#head.base, copied)
    const scanner = new FrameScanner(this.#head.group, this.#state?.point ?? this.#head.base)
    for await (const chunk of this.#read('frames', this.#state?.framesBytes)) {
      const frames = scanner.push(chunk)
      if (frames.length > 0) replay.apply(frames)
    }
    if (scanner.at.index !== this.end.index) throw this.#faultyDisk('frames')
    const state = { applied: { index: this.end.index, term: this.end.term }, entries: replay.stateEntries() }
    this.#hashes.state = createHash('sha256')
    await this.#folder.write(
      this.#files.state,
      this.#hashed('state', encodeStateSnapshot(state.applied, state.entries)),
    )
    this.#state = { point: this.end, hash: replay.stateHash(), framesBytes: this.#framesBytes }
    return state
  }

  /** Reads all files back. @throws MillraceError if a node has sent damaged data; BackupError DAMAGED */
  async verify(): Promise<BackupGroup> {
    if (this.#verified?.point.index === this.end.index) return this.#verified
    if (this.#state?.point.index !== this.end.index) await this.state()
    const [{ group, topic, partition, base, snapshot }, { point, hash: stateHash }] = [this.#head, this.#state!]
    const scan = await scanGroup(this.#folder.path, {
      group,
      base,
      point,
      stateHash,
      hasKept: snapshot?.hasKept === true,
    })
    for (const part of partsOf(scan)) {
      await this.#folder.sync(this.#files[part])
      // The scan of a damaged kept-file archive stops early, so its hash cannot be compared.
      if (
        scan[part]!.sha256 !== this.#hashes[part].copy().digest('hex') &&
        !(part === 'kept' && scan.damage.length > 0)
      )
        throw this.#faultyDisk(part)
    }
    if (scan.damage[0] !== undefined) throw incomplete(scan.damage[0].what)
    const { state, frames, kept, configuration } = scan
    this.#verified = {
      group,
      topic,
      partition,
      base: baseText(base),
      point: positionOf(point),
      configuration,
      frames,
      state,
      ...(kept && { kept }),
    }
    return this.#verified
  }

  async *#frames(pieces: Pieces): AsyncGenerator<Uint8Array> {
    for await (const { piece, frames } of this.#chain.checked(pieces)) {
      yield piece
      this.#framesBytes += piece.length
      // A node ends a piece at the point of its state.
      if (this.#state !== undefined && frames.at(-1)?.header.index === this.#state.point.index)
        this.#state = { ...this.#state, framesBytes: this.#framesBytes }
    }
  }

  async *#hashed(part: CopyPart, pieces: Pieces): AsyncGenerator<Uint8Array> {
    for await (const piece of pieces) {
      yield piece
      this.#hashes[part].update(piece)
    }
  }

  async #copiedState(): Promise<StoredState | undefined> {
    if (this.#state === undefined) return undefined
    const { stored, hash } = await readState(this.#read('state')).catch((error: unknown) => {
      throw incomplete(String(error))
    })
    if (hash !== this.#state.hash) throw incomplete('the state does not match its hash')
    return stored
  }

  #read(part: 'state' | 'frames', start = 0): AsyncIterable<Buffer> {
    return createReadStream(join(this.#folder.path, this.#files[part]), { start })
  }

  #faultyDisk(part: CopyPart): BackupError {
    const path = join(this.#folder.path, this.#files[part])
    return new BackupError('DAMAGED', `${path} differs from what was written: the disk is faulty`)
  }
}
