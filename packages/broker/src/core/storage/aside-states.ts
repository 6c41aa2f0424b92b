/** The damaged files of the state store in `aside/`. The node never reads them after the start that moved them there. */
import { mkdir, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { listIfExists, nodeDisk } from '@millrace/log-store'
import { ASIDE_FOLDER, linkOrCopy } from './aside-folder.ts'

const NAME = /^state-\d+\.mdb$/

export class AsideStates {
  /** The files as of the last change or `refresh`. */
  paths: readonly string[] = []
  readonly #folder: string

  private constructor(dataDir: string) {
    this.#folder = join(dataDir, ASIDE_FOLDER)
  }

  static async open(dataDir: string): Promise<AsideStates> {
    const aside = new AsideStates(dataDir)
    await aside.refresh()
    return aside
  }

  /** Notices files that an operator has deleted. */
  async refresh(): Promise<void> {
    const names = (await listIfExists(nodeDisk, this.#folder)) ?? []
    this.paths = names.filter(name => NAME.test(name)).map(name => join(this.#folder, name))
  }

  /**
   * Durably preserves a file, which may then be replaced.
   * @returns its path here
   */
  async keep(file: string): Promise<string> {
    const path = this.#freePath()
    await mkdir(this.#folder, { recursive: true, mode: 0o700 })
    await linkOrCopy(file, path)
    await nodeDisk.syncFolder(this.#folder)
    await nodeDisk.syncFolder(dirname(this.#folder))
    await this.refresh()
    return path
  }

  /** Deletes all files durably. */
  async clear(): Promise<void> {
    for (const path of this.paths) await rm(path, { force: true })
    await nodeDisk.syncFolder(this.#folder)
    await this.refresh()
  }

  #freePath(): string {
    for (let number = 1; ; number++) {
      const path = join(this.#folder, `state-${number}.mdb`)
      if (!this.paths.includes(path)) return path
    }
  }
}
