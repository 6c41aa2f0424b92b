/** The folder of a backup that is being made, from a cluster or from an archive. */
import {
  type BackupGroup,
  type BackupManifest,
  GROUPS_FOLDER,
  groupFiles,
  MANIFEST_FILE,
  manifestBytes,
  SUMS_FILE,
  sumsText,
} from '../manifest.ts'
import type { CopyHead } from './copy.ts'
import { PartialFolder } from './partial-folder.ts'
import { StoredCopy } from './stored-copy.ts'

export class BackupFolder {
  readonly #folder: PartialFolder
  /** The last copy that was begun of each Raft group. */
  readonly #copies = new Map<number, StoredCopy>()

  private constructor(folder: PartialFolder) {
    this.#folder = folder
  }

  /** @throws BackupError OUT_EXISTS */
  static async make(out: string): Promise<BackupFolder> {
    const folder = await PartialFolder.make(out)
    await folder.makeFolder(GROUPS_FOLDER).catch(async (error: unknown) => {
      await folder.remove()
      throw error
    })
    return new BackupFolder(folder)
  }

  async begin(head: CopyHead): Promise<StoredCopy> {
    const copy = await StoredCopy.begin(this.#folder, head)
    this.#copies.set(head.group, copy)
    return copy
  }

  copyOf(group: number): StoredCopy | undefined {
    return this.#copies.get(group)
  }

  /**
   * Verifies the copies of these Raft groups, and removes all others, such as those of deleted topics.
   *
   * @param onVerified is called after each copy, and may throw to end the work
   */
  async keepOnly(groups: readonly number[], onVerified?: (count: number) => void): Promise<readonly BackupGroup[]> {
    for (const group of new Set(this.#copies.keys()).difference(new Set(groups)))
      for (const file of Object.values(groupFiles(group))) await this.#folder.delete(file)
    const verified: BackupGroup[] = []
    for (const group of groups) {
      verified.push(await this.#copies.get(group)!.verify())
      onVerified?.(verified.length)
    }
    return verified
  }

  /** Writes the manifest, and gives the folder its final name. */
  async finish(manifest: BackupManifest, signal: AbortSignal): Promise<void> {
    const bytes = manifestBytes(manifest)
    await this.#folder.write(MANIFEST_FILE, [bytes])
    await this.#folder.write(SUMS_FILE, [Buffer.from(sumsText(manifest, bytes))])
    signal.throwIfAborted()
    await this.#folder.finish([GROUPS_FOLDER])
  }

  remove(): Promise<void> {
    return this.#folder.remove()
  }
}
