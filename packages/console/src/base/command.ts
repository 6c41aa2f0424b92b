/** Commands to copy into a shell. */

/** @param words the command's arguments; each is shell-quoted, since it may be untrusted */
export function commandOf(words: readonly (string | number)[]): string {
  return ['millrace', ...words.map(word => quoted(String(word)))].join(' ')
}

function quoted(word: string): string {
  return /^[\w@%+=:,./…-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`
}
