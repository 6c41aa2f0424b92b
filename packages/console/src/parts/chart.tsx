/** Time series charts: an area chart, with an optional line on the same scale. */
import type { VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { clock, nowMs, showsUtc } from '../base/time.ts'
import { roundSteps, roundTimes, type Span, shortNumber } from './scale.ts'

export interface Point {
  readonly timeMs: number
  /** The chart point's value, or NaN if the sample is missing. */
  readonly value: number
}

export interface Mark {
  readonly timeMs: number
  readonly text: string
}

interface ChartProps {
  /** The chart's description for screen readers. */
  readonly label: string
  readonly span: Span
  readonly area: readonly Point[]
  readonly line?: readonly Point[]
  readonly marks?: readonly Mark[]
}

const HEIGHT = 166
const LEFT = 38
const TOP = 18
const BOTTOM = 142

export function Chart({ label, span, marks = [], ...series }: ChartProps): VNode {
  const element = useRef<SVGSVGElement>(null)
  const width = useWidth(element)
  const toMs = nowMs()
  const fromMs = toMs - span.ms
  const area = since(series.area, fromMs)
  const line = since(series.line ?? [], fromMs)
  const steps = roundSteps(largest([...area, ...line]))
  const top = steps.at(-1)!
  const x = (timeMs: number): number => LEFT + ((timeMs - fromMs) / (toMs - fromMs)) * (width - LEFT)
  const y = (value: number): number => BOTTOM - (value / top) * (BOTTOM - TOP)
  const aheadMs = showsUtc() ? 0 : -new Date().getTimezoneOffset() * 60_000
  const shownMarks = marks.filter(({ timeMs }) => timeMs >= fromMs && timeMs <= toMs).slice(-4)
  return (
    <svg ref={element} class="chart" viewBox={`0 0 ${width} ${HEIGHT}`} role="img" aria-label={label}>
      {steps.map(value => (
        <g key={value}>
          <line x1={LEFT} x2={width} y1={y(value)} y2={y(value)} />
          <text x={LEFT - 8} y={y(value) + 4} text-anchor="end">
            {shortNumber(value)}
          </text>
        </g>
      ))}
      {roundTimes(fromMs, toMs, aheadMs).map(timeMs => {
        const at = Math.min(width - 16, Math.max(LEFT + 10, x(timeMs)))
        return (
          <text key={timeMs} x={at} y={HEIGHT - 4} text-anchor="middle">
            {clock(timeMs, 'minutes').slice(-5)}
          </text>
        )
      })}
      {runs(area).map(run => (
        <g key={run[0]!.timeMs}>
          <path class="fill" d={`${path(run, x, y)}L${x(run.at(-1)!.timeMs)} ${y(0)}L${x(run[0]!.timeMs)} ${y(0)}Z`} />
          <path class="line" d={path(run, x, y)} />
        </g>
      ))}
      {largest(line) > 0 && runs(line).map(run => <path key={run[0]!.timeMs} class="line bad" d={path(run, x, y)} />)}
      {shownMarks.map(({ timeMs, text }, i) => (
        <g key={timeMs} class="mark">
          <line x1={x(timeMs)} x2={x(timeMs)} y1={4 + 14 * (i % 2)} y2={y(0)} />
          <text x={x(timeMs) - 5} y={13 + 14 * (i % 2)} text-anchor="end">
            {text}
          </text>
        </g>
      ))}
    </svg>
  )
}

interface SparkProps {
  readonly points: readonly Point[]
  readonly span: Span
  readonly label: string
}

/** A sparkline for table cells. */
export function Spark({ points, span, label }: SparkProps): VNode {
  const [width, height] = [90, 20]
  const fromMs = nowMs() - span.ms
  const known = runs(since(points, fromMs))
  const top = largest(known.flat()) || 1
  const x = (timeMs: number): number => ((timeMs - fromMs) / span.ms) * width
  const y = (value: number): number => height - 1 - (value / top) * (height - 2)
  return (
    <svg class="spark" viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none" role="img" aria-label={label}>
      {known.map(run => (
        <path key={run[0]!.timeMs} class="line" d={path(run, x, y)} />
      ))}
    </svg>
  )
}

function since(points: readonly Point[], fromMs: number): readonly Point[] {
  return points.filter(({ timeMs }) => timeMs >= fromMs)
}

function largest(points: readonly Point[]): number {
  return Math.max(0, ...points.flatMap(({ value }) => (Number.isNaN(value) ? [] : value)))
}

/** Splits a time series at its missing samples. */
function runs(points: readonly Point[]): readonly (readonly Point[])[] {
  const all: Point[][] = []
  let isGap = true
  for (const point of points) {
    if (Number.isNaN(point.value)) {
      isGap = true
      continue
    }
    if (isGap) all.push([])
    all.at(-1)!.push(point)
    isGap = false
  }
  return all
}

type Scale = (value: number) => number

function path(points: readonly Point[], x: Scale, y: Scale): string {
  return points
    .map(({ timeMs, value }, i) => `${i === 0 ? 'M' : 'L'}${x(timeMs).toFixed(1)} ${y(value).toFixed(1)}`)
    .join('')
}

/** Tracks an element's width, so that one SVG unit is one pixel and text is not scaled. */
function useWidth(element: { readonly current: Element | null }): number {
  const [width, setWidth] = useState(600)
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(Math.max(200, entry!.contentRect.width)))
    observer.observe(element.current!)
    return () => observer.disconnect()
  }, [])
  return width
}
