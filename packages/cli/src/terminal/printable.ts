/** Escapes control characters in untrusted text, so that it cannot move the cursor or hide output. */
export function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, found => {
    return `\\u{${found.codePointAt(0)!.toString(16)}}`
  })
}

/** Matches terminal control characters and bidirectional overrides, except tabs and line ends. */
const CONTROLS = /(?![\t\n]|\r\n)[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu

/** The styles of `Terminal.paint`. None of them hides text. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: a style begins with the escape character
const STYLE = /(\x1b\[(?:[12]|22|3[12369])m)/

/** Escapes control characters for a terminal. Uses JSON escapes, so that JSON output stays valid. */
export function withoutControls(text: string): string {
  return text.replaceAll(CONTROLS, found => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

export function withoutControlsButStyles(text: string): string {
  return text
    .split(STYLE)
    .map((part, at) => (at % 2 === 0 ? withoutControls(part) : part))
    .join('')
}
