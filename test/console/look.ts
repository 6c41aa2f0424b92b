/** Checks that every page must pass. `SHOTS=FOLDER` also saves a picture of each page there. */
import { join } from 'node:path'
import axe, { type AxeResults } from 'axe-core'
import type { Page } from 'playwright-core'
import { expect } from 'vitest'

export const VIEWS = {
  light: { colorScheme: 'light', viewport: { width: 1280, height: 915 } },
  dark: { colorScheme: 'dark', viewport: { width: 1280, height: 915 } },
  phone: { colorScheme: 'light', viewport: { width: 390, height: 844 } },
} as const

/** axe-core finds nothing, and nothing scrolls sideways. */
export async function look(page: Page, name: string): Promise<void> {
  await page.evaluate(axe.source)
  const { violations } = (await page.evaluate(`axe.run({ resultTypes: ['violations'] })`)) as AxeResults
  const found = violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html.slice(0, 200)}`))
  expect(found, name).toEqual([])
  const isWide = await page.evaluate('document.documentElement.scrollWidth > document.documentElement.clientWidth')
  expect(isWide, `${name} scrolls sideways`).toBe(false)
  const { SHOTS } = process.env
  if (SHOTS === undefined) return
  await page.screenshot({ path: join(SHOTS, `${name}.png`) })
  if (name.endsWith('-light')) {
    await page.emulateMedia({ colorScheme: 'dark' })
    await page.screenshot({ path: join(SHOTS, name.replace(/light$/, 'dark.png')) })
    await page.emulateMedia({ colorScheme: 'light' })
  }
}
