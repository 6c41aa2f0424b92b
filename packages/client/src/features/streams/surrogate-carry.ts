/** Holds back the first half of a surrogate pair at the end of a text, which UTF-8 cannot encode without the second. */
export class SurrogateCarry {
  #half = ''
  #rewinds = 0

  get isEmpty(): boolean {
    return this.#half === ''
  }

  /** @returns the text to store now, without a trailing high surrogate unless `isLast` */
  next(text: string, isLast: boolean): string {
    const all = this.#half + text
    const end = !isLast && /[\ud800-\udbff]/.test(all.slice(-1)) ? -1 : all.length
    this.#half = all.slice(end)
    return all.slice(0, end)
  }

  /**
   * Saves the held-back half of a surrogate pair.
   * @returns a function that restores it. If several concurrent appends fail, only the first restore applies
   */
  mark(): () => void {
    const [half, rewinds] = [this.#half, this.#rewinds]
    return () => {
      if (rewinds !== this.#rewinds) return
      this.#rewinds++
      this.#half = half
    }
  }
}
