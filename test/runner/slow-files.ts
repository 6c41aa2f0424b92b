/** Finds slow tests by the text of their files. Vitest knows the tags of a file only after loading it, which takes much longer. */
import { readFileSync } from 'node:fs'

const FILE_TAG = /^\/\/ @module-tag slow$/m
const TEST_TAG = /tags: \[[^\]]*'slow'/

export function hasOnlySlowTests(file: string): boolean {
  return FILE_TAG.test(readFileSync(file, 'utf8'))
}

export function hasSlowTests(file: string): boolean {
  return hasOnlySlowTests(file) || TEST_TAG.test(readFileSync(file, 'utf8'))
}
