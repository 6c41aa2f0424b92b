import { expect, test } from 'vitest'
import { EventParser } from './event-parser.ts'

const TEXT =
  ': comment\n\nevent: data\ndata:[\ndata:  1]\n\nevent:control\ndata: {"a":1}\n\ndata:x\n\nevent: data\ndata: half\n'

test('events are the same wherever their text is cut, and one without its end is held back', () => {
  for (let cut = 0; cut <= TEXT.length; cut++) {
    const events: string[][] = []
    const parser = new EventParser((type, data) => events.push([type, data]))
    parser.push(TEXT.slice(0, cut))
    parser.push(TEXT.slice(cut))
    expect(events).toEqual([
      ['data', '[\n 1]'],
      ['control', '{"a":1}'],
      ['', 'x'],
    ])
  }
})
