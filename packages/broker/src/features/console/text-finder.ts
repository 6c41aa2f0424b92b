/**
 * Finds a text in others in linear time (Knuth, Morris and Pratt). `indexOf` and regular expressions may take the product of
 * both lengths, which is billions of steps for a long word in a large record.
 */

/** Length of the search word's prefix that is located with the native `indexOf`, which skips ahead faster than KMP. */
const HEAD_CHARACTERS = 4

/** @returns a function like `text.indexOf(word)` */
export function textFinder(word: string): (text: string) => number {
  if (word.length <= HEAD_CHARACTERS) return text => text.indexOf(word)
  const head = word.slice(0, HEAD_CHARACTERS)
  /** The KMP failure function: for each prefix, the length of its longest proper suffix that is also a prefix. */
  const borders = new Uint32Array(word.length + 1)
  const matchedAfter = (before: number, code: number): number => {
    let matched = before
    while (matched > 0 && code !== word.charCodeAt(matched)) matched = borders[matched]!
    return code === word.charCodeAt(matched) ? matched + 1 : 0
  }
  for (let at = 1; at < word.length; at++) borders[at + 1] = matchedAfter(borders[at]!, word.charCodeAt(at))
  return text => {
    let matched = 0
    for (let at = 0; at < text.length; at++) {
      if (matched === 0) at = text.indexOf(head, at)
      if (at === -1) break
      matched = matchedAfter(matched, text.charCodeAt(at))
      if (matched === word.length) return at + 1 - matched
    }
    return -1
  }
}
