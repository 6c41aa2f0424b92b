/**
 * The requests of a member behind its first one. Where one needs a permission that the member lacks, such as for its results,
 * they end as those of a member that is being stopped: its records have not killed it, and must not be parked for that.
 */
import { create } from '@bufbuild/protobuf'
import { type ConsumeRequest, ConsumeRequestSchema } from '@millrace/proto'
import { MillraceError } from '@millrace/record'

export class LaterRequests implements AsyncIterator<ConsumeRequest> {
  readonly #incoming: AsyncIterator<ConsumeRequest>
  #denial: MillraceError | undefined

  constructor(incoming: AsyncIterator<ConsumeRequest>) {
    this.#incoming = incoming
  }

  async next(): Promise<IteratorResult<ConsumeRequest>> {
    if (this.#denial !== undefined) return { done: true, value: undefined }
    try {
      return await this.#incoming.next()
    } catch (error) {
      if (!(error instanceof MillraceError && error.code === 'PERMISSION_DENIED')) throw error
      this.#denial = error
      return { done: false, value: create(ConsumeRequestSchema, { stopping: true }) }
    }
  }

  /** For the end of the stream. @throws MillraceError PERMISSION_DENIED */
  throwIfDenied(): void {
    if (this.#denial !== undefined) throw this.#denial
  }
}
