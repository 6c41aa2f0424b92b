import { expect, test } from 'vitest'
import { LogOutput } from './log-output.ts'

/** An output that takes `room` more bytes, and then fails with `code`. */
function start(code: string) {
  const file = { room: Number.POSITIVE_INFINITY, text: '' }
  const output = new LogOutput(bytes => {
    if (file.room === 0) throw Object.assign(new Error(code), { code })
    const part = bytes.subarray(0, Math.min(file.room, bytes.length))
    file.room -= part.length
    file.text += Buffer.from(part).toString()
    return part.length
  })
  output.onResumed = lines => output.write(`dropped ${lines}\n`)
  return { file, output }
}

test.for(['ENOSPC', 'EPIPE', 'EIO'])('drops and counts lines after %s, and continues on a new line', code => {
  const { file, output } = start(code)
  file.room = 6
  for (const line of ['one\n', 'two\n', 'three\n']) output.write(line)
  expect(output.dropped).toBe(2)
  file.room = 100
  output.write('four\n')
  expect(file.text).toBe('one\ntw\nfour\ndropped 2\n')
})

test('keeps a MiB of lines while a pipe is full, and writes them in order once it is read', async () => {
  const { file, output } = start('EAGAIN')
  const lines = Array.from({ length: 1_030 }, (_, i) => `${String(i).padEnd(1_023)}\n`)
  file.room = 10
  for (const line of lines) output.write(line)
  expect(output.dropped).toBe(6)
  file.room = Number.POSITIVE_INFINITY
  await expect.poll(() => file.text).toBe(`${lines.slice(0, 1_024).join('')}dropped 6\n`)
})
