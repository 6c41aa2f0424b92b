import { expect, test } from 'vitest'
import { renderLabelled } from './labelled-metrics.ts'

test('writes each metric with its rows, and labels as Prometheus reads them', () => {
  const rows = [
    { name: 'a', size: 1 },
    { name: 'b"\\\n', size: undefined },
    { name: 'b"\\\n', size: 2.5 },
  ]
  const size = { name: 'size_bytes', type: 'gauge', help: 'Size.', read: (row: (typeof rows)[0]) => row.size } as const
  expect(renderLabelled([size], rows, ({ name }) => ({ name, kind: 'x' }))).toBe(
    '# HELP size_bytes Size.\n# TYPE size_bytes gauge\nsize_bytes{name="a",kind="x"} 1\nsize_bytes{name="b\\"\\\\\\n",kind="x"} 2.5\n',
  )
})
