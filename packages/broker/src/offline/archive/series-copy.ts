/**
 * The copy of one Raft group in a series. Nothing is read back, so all data is checked on its way. Only the catalogue's
 * state stays in memory, since it names the partitions.
 */
import type { LogPosition } from '@millrace/log-store'
import { MillraceError } from '@millrace/record'
import { CATALOGUE_GROUP, type StoredState } from '@millrace/topics'
import { GroupReplay, readState, scanArchive } from '@millrace/topics/offline'
import { type Copy, type CopyHead, type CopyPart, FrameChain, incomplete, type Pieces } from '../backup/create/copy.ts'
import type { SeriesWriter } from './series-writer.ts'

export class SeriesCopy implements Copy {
  readonly #writer: SeriesWriter
  readonly #head: CopyHead
  readonly #chain: FrameChain
  #catalogue: GroupReplay | undefined

  private constructor(writer: SeriesWriter, head: CopyHead) {
    this.#writer = writer
    this.#head = head
    this.#chain = new FrameChain(head)
    if (head.group === CATALOGUE_GROUP && head.snapshot === undefined)
      this.#catalogue = new GroupReplay(head.group, head.base)
  }

  static async begin(writer: SeriesWriter, head: CopyHead): Promise<SeriesCopy> {
    await writer.add({ kind: 'head', head })
    return new SeriesCopy(writer, head)
  }

  get end(): LogPosition {
    return this.#chain.end
  }

  async add(part: CopyPart, pieces: Pieces): Promise<void> {
    const { group, base, snapshot } = this.#head
    if (part === 'kept') return void (await scanArchive(this.#written(part, pieces), () => undefined).catch(asDamage))
    if (part === 'state') {
      const { stored, hash } = await readState(this.#written(part, pieces)).catch(asDamage)
      if (hash !== snapshot?.stateHash) throw incomplete('the state does not match its hash')
      if (group === CATALOGUE_GROUP) this.#catalogue = new GroupReplay(group, base, stored)
      return
    }
    for await (const { piece, frames } of this.#chain.checked(pieces)) {
      await this.#writer.add({ kind: part, group, bytes: piece })
      if (this.end.index >= (snapshot?.point.index ?? 0)) this.#catalogue?.apply(frames)
    }
  }

  async state(): Promise<StoredState> {
    const { index, term } = this.end
    return { applied: { index, term }, entries: this.#catalogue!.stateEntries() }
  }

  async verify(): Promise<void> {}

  async *#written(kind: CopyPart, pieces: Pieces): AsyncGenerator<Uint8Array> {
    for await (const bytes of pieces) {
      await this.#writer.add({ kind, group: this.#head.group, bytes })
      yield bytes
    }
  }
}

/** Makes the next node be asked, unless the series has ended. */
function asDamage(error: unknown): never {
  throw error instanceof MillraceError ? error : incomplete(String(error))
}
