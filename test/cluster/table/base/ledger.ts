/** What a program was told about its writes, and the comparison of that with the records of a topic. No I/O. */
import { type Finding, finding, type Span } from './findings.ts'
import { type Place, placeText } from './records.ts'

export interface Write extends Span {
  readonly outcome: 'acknowledged' | 'refused' | 'unknown'
  /** If the answer has named one. */
  readonly place?: Place | undefined
}

export class Ledger {
  readonly #writes = new Map<string, Write>()

  /** A later note replaces an earlier one. */
  note(name: string, write: Write): void {
    this.#writes.set(name, write)
  }

  get(name: string): Write | undefined {
    return this.#writes.get(name)
  }

  get hasAcknowledgedWrites(): boolean {
    return [...this.#writes.values()].some(({ outcome }) => outcome === 'acknowledged')
  }

  /**
   * An acknowledged write is stored once and at its place, a refused one is not stored, and any other at most once.
   *
   * @param deletedMs when the topic was last deleted: nothing that was acknowledged before may be there
   */
  compare(records: readonly (Place & { readonly name: string })[], deletedMs: number): Finding[] {
    const byName = Map.groupBy(records, ({ name }) => name)
    const strangers = [...byName.keys()].filter(name => !this.#writes.has(name))
    const findings = strangers.map(name => finding('wrong', `${name} is stored, and nobody has written it`))
    for (const [name, write] of this.#writes) {
      const places = (byName.get(name) ?? []).map(placeText)
      const told = write.place === undefined ? write.outcome : `${write.outcome} at ${placeText(write.place)}`
      const report = (kind: Finding['kind']): void =>
        void findings.push(finding(kind, `${name} was ${told}, and is at [${places.join(', ')}]`, write))
      if (places.length === 0) {
        if (write.outcome === 'acknowledged') report('lost')
      } else if (write.outcome === 'refused') report('wrong')
      else if (write.outcome === 'acknowledged' && write.toMs < deletedMs) report('wrong')
      else if (places.length > 1) report('repeated')
      else if (write.place !== undefined && places[0] !== placeText(write.place)) report('wrong')
    }
    return findings
  }

  /** The time of a write. A name that nobody has written gets the present. */
  spanOf(name: string): Span {
    return this.#writes.get(name) ?? { fromMs: Date.now(), toMs: Date.now() }
  }

  /** Reports each of `records` that came after a record of its key whose write began only when its own had ended. */
  checkOrder(records: readonly { readonly name: string; readonly key: string | null }[]): Finding[] {
    return [...Map.groupBy(records, ({ key }) => key).values()].flatMap(ofKey => {
      const names = [...new Set(ofKey.map(({ name }) => name))]
      return names.slice(1).flatMap((name, at) => {
        const [write, before] = [this.#writes.get(name), names[at]!]
        const later = this.spanOf(before)
        if (write?.outcome !== 'acknowledged' || write.toMs >= later.fromMs) return []
        // The cause may lie anywhere between the two writes.
        return [finding('reordered', `${name} came after ${before}`, { fromMs: write.fromMs, toMs: later.toMs })]
      })
    })
  }
}
