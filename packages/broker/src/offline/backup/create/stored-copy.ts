/**
 * The files of one Raft group in a backup that is being made. Later frames can be added to them, and the state is brought
 * up to the last frame at the end.
 *
 * Invariant: the file of frames ends at `end`, also after a call has failed.
 */
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { join } from 'node:path'
import type { BaseRecord, LogPosition } from '@millrace/log-store'
import { FrameKind, MillraceError } from '@millrace/record'
import type { StoredState } from '@millrace/topics'
import { encodeStateSnapshot, GroupReplay, readState } from '@millrace/topics/offline'
import { BackupError } from '../backup-error.ts'
import { FrameScanner } from '../frame-scanner.ts'
import { scanGroup } from '../group-scan.ts'
import { type BackupGroup, groupFiles, partsOf, positionOf } from '../manifest.ts'
import type { GroupPlan } from './backup-plan.ts'
import type { GroupCopy } from './group-source.ts'
import type { PartialFolder, WrittenFile } from './partial-folder.ts'

type Pieces = AsyncIterable<Uint8Array>

/** The state file, and the end of the frames that it covers. */
interface StateFile extends WrittenFile {
  readonly point: LogPosition
  readonly hash: number
  readonly framesBytes: number
}

export class StoredCopy {
  /** The address of the node that has sent the last frames, and retains the next ones. */
  source = ''
  readonly #folder: PartialFolder
  readonly #name: Omit<GroupPlan, 'urls'>
  readonly #files: ReturnType<typeof groupFiles>
  readonly #base: BaseRecord
  readonly #framesHash = createHash('sha256')
  #framesBytes = 0
  #end: LogPosition
  /** Undefined for a Raft group that is fetched from its first entry, until it is verified. */
  #state: StateFile | undefined
  #kept: WrittenFile | undefined
  #verified: BackupGroup | undefined

  private constructor(folder: PartialFolder, { group, topic, partition }: GroupPlan, base: BaseRecord) {
    this.#folder = folder
    this.#name = { group, topic, partition }
    this.#files = groupFiles(group)
    this.#base = base
    this.#end = base
  }

  /** Replaces the files of a Raft group by an empty log. */
  static async empty(folder: PartialFolder, plan: GroupPlan, base: BaseRecord): Promise<StoredCopy> {
    const stored = new StoredCopy(folder, plan, base)
    await folder.delete(stored.#files.kept)
    await folder.write(stored.#files.frames, [])
    return stored
  }

  /** Replaces the files of a Raft group by what a node sends. @throws MillraceError */
  static async of(folder: PartialFolder, plan: GroupPlan, copy: GroupCopy): Promise<StoredCopy> {
    const stored = await StoredCopy.empty(folder, plan, copy.base)
    const state = await folder.write(stored.#files.state, copy.state)
    stored.#kept = copy.kept && (await folder.write(stored.#files.kept, copy.kept))
    await stored.#append(copy.frames, true)
    if (stored.#end.index !== copy.point?.index) throw incomplete(`it ends at entry ${stored.#end.index}`)
    stored.#state = { ...state, point: copy.point, hash: copy.stateHash, framesBytes: stored.#framesBytes }
    return stored
  }

  /** The position of the last frame. */
  get end(): LogPosition {
    return this.#end
  }

  /** Adds the frames after `end`. @throws MillraceError RANGE_DAMAGED if the Raft group must be copied again */
  extend(pieces: Pieces): Promise<void> {
    return this.#append(pieces, false)
  }

  /** The state after the last frame. @throws MillraceError if the files are not intact */
  async state(): Promise<StoredState> {
    const copied = await this.#copiedState()
    if (copied !== undefined && this.#state!.point.index === this.#end.index) return copied
    const replay = new GroupReplay(this.#name.group, this.#base, copied)
    const scanner = new FrameScanner(this.#name.group, this.#state?.point ?? this.#base)
    for await (const chunk of this.#read('frames', this.#state?.framesBytes)) {
      const frames = scanner.push(chunk)
      if (frames.length > 0) replay.apply(frames)
    }
    if (scanner.at.index !== this.#end.index) throw this.#faultyDisk('frames')
    const state = { applied: { index: this.#end.index, term: this.#end.term }, entries: replay.stateEntries() }
    const written = await this.#folder.write(this.#files.state, encodeStateSnapshot(state.applied, state.entries))
    this.#state = { ...written, point: this.#end, hash: replay.stateHash(), framesBytes: this.#framesBytes }
    return state
  }

  /** Reads all files back. @throws MillraceError if a node has sent damaged data; BackupError DAMAGED */
  async verify(): Promise<BackupGroup> {
    if (this.#verified?.point.index === this.#end.index) return this.#verified
    if (this.#state?.point.index !== this.#end.index) await this.state()
    await this.#folder.sync(this.#files.frames)
    const [base, { point, hash: stateHash }] = [this.#base, this.#state!]
    const extent = { group: this.#name.group, base, point, stateHash, hasKept: this.#kept !== undefined }
    const scan = await scanGroup(this.#folder.path, extent)
    const written = { state: this.#state, kept: this.#kept, frames: { sha256: this.#framesHash.copy().digest('hex') } }
    for (const part of partsOf(scan)) {
      // The scan of a damaged kept-file archive stops early, so its hash cannot be compared.
      if (scan[part]!.sha256 !== written[part]!.sha256 && !(part === 'kept' && scan.damage.length > 0))
        throw this.#faultyDisk(part)
    }
    if (scan.damage[0] !== undefined) throw incomplete(scan.damage[0].what)
    const { state, frames, kept, configuration } = scan
    const baseConfiguration = Buffer.from(base.configuration).toString('base64')
    this.#verified = {
      ...this.#name,
      base: { ...positionOf(base), configuration: baseConfiguration, configurationIndex: base.configurationIndex },
      point: positionOf(point),
      configuration,
      frames,
      state,
      ...(kept && { kept }),
    }
    return this.#verified
  }

  /** @param hasState whether the copied state covers these frames. A replay cannot undo the entries of a lost range */
  async #append(pieces: Pieces, hasState: boolean): Promise<void> {
    await this.#folder.append(this.#files.frames, this.#checked(pieces, hasState))
  }

  async *#checked(pieces: Pieces, hasState: boolean): AsyncGenerator<Uint8Array> {
    for await (const piece of pieces) {
      const scanner = new FrameScanner(this.#name.group, this.#end)
      const frames = scanner.push(Buffer.from(piece.buffer, piece.byteOffset, piece.length))
      scanner.end()
      if (scanner.fault !== undefined) throw incomplete(scanner.fault)
      if (!hasState && frames.some(({ header: { kind } }) => kind === FrameKind.lostRange || kind === FrameKind.filler))
        throw new MillraceError('RANGE_DAMAGED', 'entries were abandoned during the backup')
      yield piece
      this.#framesHash.update(piece)
      this.#framesBytes += piece.length
      this.#end = scanner.at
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

  #faultyDisk(part: 'state' | 'frames' | 'kept'): BackupError {
    const path = join(this.#folder.path, this.#files[part])
    return new BackupError('DAMAGED', `${path} differs from what was written: the disk is faulty`)
  }
}

function incomplete(what: string): MillraceError {
  return new MillraceError('INTERNAL', `a node sent incomplete data: ${what}`)
}
