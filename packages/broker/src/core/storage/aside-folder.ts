/**
 * The folder `aside/`, with the files of replicas that are being rebuilt. They are hard links, so the stores drop their own
 * names as usual.
 */
import { copyFile, link, mkdir, readdir, rename, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { errnoOf, listIfExists, nodeDisk } from '@millrace/log-store'
import type { AsideFiles, AsideFolder, SetAside } from '@millrace/topics'

export const ASIDE_FOLDER = 'aside'
/** The folders with a replica's files. An aside folder has the same layout, so that `millrace log dump` reads it. */
const SOURCES = ['log/groups', 'kept', 'snapshots']
const NAME = /^group-(\d+)-replica-(\d+)(-forked)?$/
/** The errors of file systems without hard links, and of folders on different ones. */
const NO_LINKS = ['EXDEV', 'EPERM', 'ENOTSUP', 'ENOSYS']

export class AsideFolders implements AsideFiles {
  folders: readonly AsideFolder[] = []
  readonly #dataDir: string
  readonly #path: string

  private constructor(dataDir: string) {
    this.#dataDir = dataDir
    this.#path = join(dataDir, ASIDE_FOLDER)
  }

  static async open(dataDir: string): Promise<AsideFolders> {
    const aside = new AsideFolders(dataDir)
    for (const name of await aside.#names())
      if (name.endsWith('.new')) await rm(join(aside.#path, name), { recursive: true })
    await aside.refresh()
    return aside
  }

  async refresh(): Promise<void> {
    this.folders = (await this.#names()).flatMap(name => {
      const [, group, replica, forked] = NAME.exec(name) ?? []
      if (group === undefined) return []
      return {
        group: Number(group),
        replica: Number(replica),
        isForked: forked !== undefined,
        path: join(this.#path, name),
      }
    })
  }

  async add({ group, replica, isForked }: SetAside): Promise<void> {
    // An interrupted removal may have taken some files since they were preserved.
    if (this.folders.some(folder => folder.group === group && folder.replica === replica)) return
    const path = join(this.#path, `group-${group}-replica-${replica}${isForked ? '-forked' : ''}`)
    const unfinished = `${path}.new`
    await rm(unfinished, { recursive: true, force: true })
    await mkdir(unfinished, { recursive: true, mode: 0o700 })
    for (const source of SOURCES) await linkFiles(this.#dataDir, unfinished, join(source, String(group)))
    await rename(unfinished, path)
    await nodeDisk.syncFolder(this.#path)
    await nodeDisk.syncFolder(this.#dataDir)
    await this.refresh()
  }

  async keep({ path }: AsideFolder): Promise<void> {
    await rename(path, `${path}-forked`)
    await nodeDisk.syncFolder(this.#path)
    await this.refresh()
  }

  async remove({ path }: AsideFolder): Promise<void> {
    await rm(path, { recursive: true, force: true })
    await nodeDisk.syncFolder(this.#path)
    await this.refresh()
  }

  async #names(): Promise<readonly string[]> {
    return (await listIfExists(nodeDisk, this.#path)) ?? []
  }
}

async function linkFiles(fromRoot: string, toRoot: string, folder: string): Promise<void> {
  const [from, to] = [join(fromRoot, folder), join(toRoot, folder)]
  if ((await listIfExists(nodeDisk, from)) === null) return
  await mkdir(to, { recursive: true, mode: 0o700 })
  for (const entry of await readdir(from, { withFileTypes: true }))
    if (entry.isFile()) await linkOrCopy(join(from, entry.name), join(to, entry.name))
  for (let created = to; created !== dirname(toRoot); created = dirname(created)) await nodeDisk.syncFolder(created)
}

/** The caller syncs the folder of `to`. */
export async function linkOrCopy(from: string, to: string): Promise<void> {
  try {
    await link(from, to)
  } catch (error) {
    if (!NO_LINKS.includes(errnoOf(error) ?? '')) throw error
    await copyFile(from, to)
    const file = await nodeDisk.open(to, 'write')
    await file.datasync().finally(() => file.close())
  }
}
