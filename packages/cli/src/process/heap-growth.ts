/**
 * Limits how far V8 lets a node's heap grow (docs/decisions/0015-young-buffers.md). Use it only in a process dedicated to
 * a node.
 */
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'
import { heapBytes, processMemory } from '@millrace/broker/memory'
import { setInterval } from '@millrace/record/real-timers'

const MIB = 1_048_576
/** The heap gets about half of a control group's limit. `--max-old-space-size` overrides it. */
const SMALL_HEAP_BYTES_MAX = 768 * MIB
/**
 * Growth between two full collections. Dead buffers count towards the heap, so this bounds them too. With the lower
 * value, young buffers alone reach the limit, which costs throughput.
 */
const GROWTH_PERCENT = { usual: 70, small: 50 } as const
/** V8 would grow each of the young generation's two semi-spaces to 64 MiB. */
const SEMI_SPACE_BYTES_MAX = 16 * MIB
const SEMI_SPACE_CHECK_MS = 250

/** @returns a line for the node's log, or undefined if the heap is not small */
export function limitHeapGrowth(): string | undefined {
  const limitBytes = heapBytes(processMemory())
  const isSmall = limitBytes <= SMALL_HEAP_BYTES_MAX
  setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT[isSmall ? 'small' : 'usual']}`)
  if (!isSmall) return undefined
  return `the heap is limited to ${Math.round(limitBytes / MIB)} MiB, so this node collects garbage early, which lowers its throughput`
}

/**
 * V8 fixes the largest size of a semi-space at startup, but reads the factor of its growth each time. An operator's
 * `--max-semi-space-size` takes precedence.
 */
export function limitYoungGeneration(): void {
  if (/--max[-_]semi[-_]space[-_]size/.test(`${process.env.NODE_OPTIONS} ${process.execArgv.join(' ')}`)) return
  let wasFull = false
  const check = (): void => {
    const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')!
    // The sizes double, and page headers make each a little smaller than its power of two.
    const isFull = young.space_used_size + young.space_available_size > 0.75 * SEMI_SPACE_BYTES_MAX
    if (isFull !== wasFull) setFlagsFromString(`--semi-space-growth-factor=${isFull ? 1 : 2}`)
    wasFull = isFull
  }
  check()
  setInterval(check, SEMI_SPACE_CHECK_MS).unref()
}
