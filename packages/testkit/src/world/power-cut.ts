/**
 * Cuts the power under one folder. From its creation on, it repeats the host's changes of that folder on a `FaultDisk`, which
 * knows what is durable. What the folder held before counts as durable.
 */
import { fstatSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import type { DiskFile } from '@millrace/log-store'
import { FaultDisk } from '@millrace/log-store/testing'
import type { RandomStream } from '../simulation/base/random-stream.ts'

/** A write that the process has begun. The disk may have any part of it. */
export interface BegunWrite {
  readonly fd: number
  readonly buffers: readonly Uint8Array[]
  readonly position: number
}

export class PowerCut {
  readonly begun: Set<BegunWrite> = new Set()
  readonly #folder: string
  readonly #except: string
  readonly #disk: FaultDisk
  /** The files of the `FaultDisk`, by their real inodes. */
  readonly #files = new Map<number, { readonly cached: DiskFile; readonly through: DiskFile }>()
  #changes: Promise<unknown> = Promise.resolve()

  /** @param except a folder in `folder` that is left alone, since its owner does not write through `node:fs` */
  constructor(folder: string, except: string, random: RandomStream) {
    this.#folder = folder
    this.#except = except
    this.#disk = new FaultDisk(() => random.fraction())
    // Garbage in a grown file looks like damage. The events that damage last writes cover that.
    this.#disk.faults.garblesGrowth = false
    for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
      const path = `${entry.parentPath}/${entry.name}`
      if (entry.isDirectory()) this.madeFolder(path)
      else this.created(path, readFileSync(path))
      if (entry.isDirectory()) this.syncedFolder(entry.parentPath)
    }
  }

  /** @param durable the content of a file that existed before */
  created(path: string, durable?: Uint8Array): void {
    const { ino } = statSync(path)
    this.#change(path, async (disk, name) => {
      if (durable !== undefined) disk.replace(name, durable)
      else {
        if (disk.files(name).includes(name)) await disk.removeFile(name)
        await disk.open(name, 'create')
      }
      this.#files.set(ino, { cached: await disk.open(name, 'write'), through: await disk.open(name, 'writeThrough') })
    })
  }

  wrote({ fd, buffers, position }: BegunWrite, isDurable: boolean): void {
    const [{ ino }, bytes] = [fstatSync(fd), Buffer.concat(buffers)]
    this.#then(() => this.#files.get(ino)?.[isDurable ? 'through' : 'cached'].writev([bytes], position))
  }

  synced(fd: number, path: string): void {
    const stats = fstatSync(fd)
    if (stats.isDirectory()) this.syncedFolder(path)
    else this.#then(() => this.#files.get(stats.ino)?.cached.datasync())
  }

  syncedFolder(path: string): void {
    this.#change(path, (disk, name) => disk.syncFolder(name))
  }

  madeFolder(path: string): void {
    this.#change(path, (disk, name) => disk.makeFolder(name))
  }

  renamed(from: string, to: string): void {
    this.#change(from, (disk, name) => disk.rename(name, to.slice(this.#folder.length)))
  }

  removed(path: string, kind: 'removeFile' | 'removeFolder'): void {
    this.#change(path, (disk, name) => disk[kind](name))
  }

  /** The process ends before this write does, so the disk may get any part of it. */
  interrupt(fd: number): void {
    for (const write of this.begun) if (write.fd === fd && this.begun.delete(write)) this.wrote(write, false)
  }

  /** Replaces the folder's content by what has survived. The host's processes must have ended. */
  async restore(): Promise<void> {
    await this.#changes
    const disk = this.#disk.losePower()
    const files = new Set(disk.files())
    const write = async (name: string): Promise<void> => {
      const path = this.#folder + name
      if (files.has(name)) return writeFileSync(path, disk.contentOf(name))
      mkdirSync(path, { recursive: true })
      for (const below of await disk.list(name)) await write(`${name}/${below}`)
    }
    for (const name of readdirSync(this.#folder))
      if (name !== this.#except) rmSync(`${this.#folder}/${name}`, { recursive: true })
    await write('')
  }

  #change(path: string, change: (disk: FaultDisk, name: string) => Promise<unknown>): void {
    const isBelow = (folder: string): boolean => `${path}/`.startsWith(`${folder}/`)
    if (isBelow(this.#folder) && !isBelow(`${this.#folder}/${this.#except}`))
      this.#then(() => change(this.#disk, path.slice(this.#folder.length)))
  }

  #then(change: () => unknown): void {
    this.#changes = this.#changes.then(change)
  }
}
