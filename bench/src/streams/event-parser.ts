/** Server-sent events from text that comes in pieces. Lines end with a line feed, as those of all measured servers do. */

export class EventParser {
  readonly #onEvent: (type: string, data: string) => void
  #rest = ''
  #type = ''
  #data: string | undefined

  constructor(onEvent: (type: string, data: string) => void) {
    this.#onEvent = onEvent
  }

  push(text: string): void {
    const lines = (this.#rest + text).split('\n')
    this.#rest = lines.pop() ?? ''
    for (const line of lines) {
      if (line === '') this.#dispatch()
      else if (line.startsWith('event:')) this.#type = fieldValue(line)
      else if (line.startsWith('data:'))
        this.#data = this.#data === undefined ? fieldValue(line) : `${this.#data}\n${fieldValue(line)}`
    }
  }

  #dispatch(): void {
    if (this.#data !== undefined) this.#onEvent(this.#type, this.#data)
    this.#type = ''
    this.#data = undefined
  }
}

function fieldValue(line: string): string {
  const start = line.indexOf(':') + 1
  return line.slice(line[start] === ' ' ? start + 1 : start)
}
