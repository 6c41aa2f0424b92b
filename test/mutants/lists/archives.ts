/** Defects of the continuous archive. */
import type { Mutant } from './mutant.ts'

const ARCHIVE = 'broker/offline/archive'
const LIST_TESTS = `${ARCHIVE}/series-list.test.ts`

export const ARCHIVES: readonly Mutant[] = [
  {
    name: 'cut-precedes-its-frames',
    description: 'a cut is stored while an earlier object is still unconfirmed',
    edits: [{ file: `${ARCHIVE}/series-writer.ts`, from: 'await this.#until(() => this.#uploads === 0)', to: '' }],
    test: [`${ARCHIVE}/series-writer.test.ts`, 'a cut is sent only after the objects before it'],
  },
  {
    name: 'last-series-is-pruned',
    description: 'a series expires although no later one has a cut',
    edits: [{ file: `${ARCHIVE}/prune-archive.ts`, from: ' && alike.some(other => supersedes(other, each))', to: '' }],
    test: [LIST_TESTS, 'a cut remains when two archivers prune at once'],
  },
  {
    name: 'cut-behind-a-gap-supersedes',
    description: 'a series expires because of a cut that cannot be restored',
    edits: [{ file: `${ARCHIVE}/prune-archive.ts`, from: 'restorableCuts(newer)', to: 'newer.objects.filter(hasCut)' }],
    test: [LIST_TESTS, 'a series expires only after a later cut'],
  },
  {
    name: 'name-of-an-object-is-unchecked',
    description: 'an object is accepted in the place of another',
    edits: [
      { file: `${ARCHIVE}/object-seal.ts`, from: "createHash('sha256').update(", to: "createHash('sha256'); void (" },
    ],
    test: [`${ARCHIVE}/object-seal.test.ts`, 'is refused under another name'],
  },
]
