/** Formats and edits a topic's retention settings. */
import type { VNode } from 'preact'
import { duration, parseDuration, parseSize, shortDuration, size } from '../base/quantities.ts'
import type { Answer } from '../base/wire.ts'
import { Field } from '../parts/sheet.tsx'

type Config = NonNullable<TopicRow['config']>

export interface RetentionInput {
  readonly kind: 'age' | 'consumed'
  /** Maximum record age, such as `7d`; `0` means unlimited. */
  readonly age: string
  /** Maximum size per partition; empty means unlimited. */
  readonly size: string
  /**
   * The topic's cleanup policy: `delete`, `compact` or `compact,delete`. The retention `consumed` requires `delete`.
   */
  readonly cleanupPolicy: string
  /** Which records of a key the topic keeps: `all` or `latest`. The retention `consumed` requires `all`. */
  readonly keep: string
}

export type TopicRow = Answer<'ConsoleService', 'listTopicRows'>['topics'][number]

/** Describes a topic's retention, such as `7 days`, to follow the word "kept". */
export function keptText(config: Config): string {
  return `${limitsText(config)}${config.keep === 'latest' ? ', newest of each key' : ''}`
}

function limitsText({ retentionMs, retentionBytes, untilConsumed, cleanupPolicy }: Config): string {
  if (cleanupPolicy === 'compact') return 'without limit (compact)'
  if (untilConsumed) return 'until all groups are done'
  const limits = [
    ...(Number(retentionMs ?? 0) > 0 ? [duration(Number(retentionMs))] : []),
    ...(Number(retentionBytes ?? 0) > 0 ? [`${size(retentionBytes!)} per partition`] : []),
  ]
  return limits.length === 0 ? 'without limit' : limits.join(', ')
}

export function retentionInput({
  retentionMs,
  retentionBytes,
  untilConsumed,
  cleanupPolicy,
  keep,
}: Config): RetentionInput {
  const bytes = Number(retentionBytes ?? 0)
  return {
    kind: untilConsumed ? 'consumed' : 'age',
    age: Number(retentionMs ?? 0) === 0 ? '0' : shortDuration(Number(retentionMs)),
    size: bytes === 0 ? '' : bytes % 2 ** 20 === 0 ? `${bytes / 2 ** 20}MiB` : String(bytes),
    cleanupPolicy: cleanupPolicy ?? 'delete',
    keep: keep ?? 'all',
  }
}

/**
 * Converts the retention form into REST API settings.
 * @returns undefined if a value is invalid
 */
export function retentionOf(input: RetentionInput): object | undefined {
  const { cleanupPolicy, keep } = input
  if (input.kind === 'consumed') return { retention: 'consumed', cleanupPolicy, keep }
  const retentionMs = parseAge(input.age)
  const retentionBytes = input.size.trim() === '' ? 0 : parseSize(input.size)
  if (retentionMs === undefined || retentionBytes === undefined) return undefined
  return { retentionMs, retentionBytes, cleanupPolicy, keep }
}

/** A number without a unit is refused: `30` would remove all records that are older than 30 ms. */
function parseAge(text: string): number | undefined {
  return Number(text) > 0 ? undefined : parseDuration(text)
}

interface RetentionFieldsProps {
  readonly value: RetentionInput
  readonly onChange: (value: RetentionInput) => void
}

export function RetentionFields({ value, onChange }: RetentionFieldsProps): VNode {
  const { kind, age, size: bytes, cleanupPolicy } = value
  const choose = (next: string): void =>
    onChange(
      next === 'consumed' ? { ...value, kind: next, cleanupPolicy: 'delete', keep: 'all' } : { ...value, kind: 'age' },
    )
  return (
    <>
      <label>
        Keep records
        <select value={kind} onChange={event => choose(event.currentTarget.value)}>
          <option value="age">by age and size</option>
          <option value="consumed">until every consumer group has done them</option>
        </select>
      </label>
      {kind === 'age' && (
        <div class="pair">
          <Field
            label="Age"
            value={age}
            hint="With a unit, such as 7d; 0: any"
            onInput={next => onChange({ ...value, age: next })}
          />
          <Field
            label="Size of a partition"
            value={bytes}
            placeholder="any"
            hint="Such as 10GiB"
            onInput={next => onChange({ ...value, size: next })}
          />
        </div>
      )}
      {kind === 'age' && (
        <label>
          Cleanup policy
          <select
            value={cleanupPolicy}
            onChange={event => onChange({ ...value, cleanupPolicy: event.currentTarget.value })}
          >
            <option value="delete">delete: the limits count</option>
            <option value="compact">compact: the limits do not count</option>
            <option value="compact,delete">compact,delete: the limits count</option>
          </select>
        </label>
      )}
      {kind === 'age' && (
        <label>
          Compaction
          <select value={value.keep} onChange={event => onChange({ ...value, keep: event.currentTarget.value })}>
            <option value="all">off</option>
            <option value="latest">only the newest record of each key stays</option>
          </select>
        </label>
      )}
    </>
  )
}
