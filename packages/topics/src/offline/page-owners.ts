/**
 * Records which tree uses each page of an LMDB file. If two did, the next transaction could overwrite pages that are in
 * use.
 */
import { META_PAGES } from '../checkpoints/lmdb-layout.ts'

export class PageOwners {
  /** The owner of each LMDB page: its index in `#names` plus 1, or 0 for none. */
  readonly #owners: Uint8Array
  readonly #names: string[] = []
  readonly #lastPage: bigint

  /**
   * @param lastPage last page according to the meta page
   * @param filePages number of pages in the file, which may end before free pages
   */
  constructor(lastPage: bigint, filePages: number) {
    this.#lastPage = lastPage
    this.#owners = new Uint8Array(filePages)
  }

  /**
   * Marks LMDB pages as used by the structure `name`.
   * @returns a description of the fault if they are out of range or already used
   */
  claim(first: bigint, count: bigint, name: string): string | undefined {
    const end = first + count
    if (count < 1n || first < META_PAGES || end > this.#lastPage + 1n)
      return `pages ${first} to ${end - 1n} for ${name}: the file has pages ${META_PAGES} to ${this.#lastPage}`
    if (!this.#names.includes(name)) this.#names.push(name)
    const owner = this.#names.indexOf(name) + 1
    for (let page = Number(first); page < Math.min(Number(end), this.#owners.length); page++) {
      const other = this.#owners[page]
      if (other !== 0) return `page ${page} is in use already, for ${this.#names[other! - 1]}`
      this.#owners[page] = owner
    }
    return undefined
  }
}
