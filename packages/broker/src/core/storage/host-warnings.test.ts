import { describe, expect, test } from 'vitest'
import { type Host, hostWarnings, inspectHost } from './host-warnings.ts'

const MIB = 1_048_576
const EXT4 = 0xef53
const GOOD: Host = { memoryLimitBytes: 0, dataDir: '/data', fileSystemType: EXT4 }

describe('the memory limit', () => {
  test.each([
    ['unknown', 0],
    ['unlimited', 2 ** 64],
    ['that of the smallest node', 512 * MIB],
  ])('causes no warning if it is %s', (_name, memoryLimitBytes) => {
    expect(hostWarnings({ ...GOOD, memoryLimitBytes })).toEqual([])
  })

  test.each([
    [256 * MIB, 256],
    [512 * MIB - 1, 511],
  ])('of %d bytes is too small', (memoryLimitBytes, mib) => {
    expect(hostWarnings({ ...GOOD, memoryLimitBytes })).toEqual([
      expect.stringMatching(`^the memory limit is only ${mib} MiB, .* at least 512 MiB$`),
    ])
  })
})

describe('the data folder', () => {
  test.each([
    ['ext4', EXT4],
    ['overlay', 0x794c7630],
    ['an unknown file system', undefined],
  ])('causes no warning on %s', (_name, fileSystemType) => {
    expect(hostWarnings({ ...GOOD, fileSystemType })).toEqual([])
  })

  test.each([
    ['tmpfs', 0x01021994],
    ['ramfs', 0x858458f6],
    ['ramfs', 0x858458f6 - 2 ** 32],
  ])('is in memory on %s, with the type %d', (name, fileSystemType) => {
    expect(hostWarnings({ ...GOOD, fileSystemType })).toEqual([
      expect.stringMatching(`/data is on ${name}.* move the folder to a disk`),
    ])
  })

  test('has no known file system if it is missing', () => {
    expect(inspectHost(`${import.meta.dirname}/missing`).fileSystemType).toBeUndefined()
  })
})

test('both problems are reported together', () => {
  expect(hostWarnings({ ...GOOD, memoryLimitBytes: MIB, fileSystemType: 0x01021994 })).toHaveLength(2)
})
