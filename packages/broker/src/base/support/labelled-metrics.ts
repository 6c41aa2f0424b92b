/**
 * Renders labelled metrics in Prometheus' text format. With thousands of topics, the client library would be many times
 * slower.
 */
export interface LabelledMetric<T> {
  readonly name: string
  readonly type: 'gauge' | 'counter'
  readonly help: string
  /** Returns the metric's value for one labelled object, or undefined to omit the sample. */
  readonly read: (row: T) => number | undefined
}

export function renderLabelled<T>(
  metrics: readonly LabelledMetric<T>[],
  rows: readonly T[],
  labelsOf: (row: T) => Readonly<Record<string, string>>,
): string {
  const labels = rows.map(row => {
    const pairs = Object.entries(labelsOf(row)).map(([name, value]) => `${name}="${escaped(value)}"`)
    return `{${pairs.join(',')}}`
  })
  let text = ''
  for (const { name, type, help, read } of metrics) {
    text += `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`
    for (const [i, row] of rows.entries()) {
      const value = read(row)
      if (value !== undefined) text += `${name}${labels[i]} ${value}\n`
    }
  }
  return text
}

function escaped(value: string): string {
  return /[\\"\n]/.test(value) ? value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n') : value
}
