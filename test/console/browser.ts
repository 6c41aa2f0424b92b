/** A real browser that visits the console of a cluster. */
import { existsSync } from 'node:fs'
import { type Browser, type BrowserContext, type BrowserContextOptions, chromium, type Page } from 'playwright-core'
import type { TestCluster } from '../end-to-end/base/testkit.ts'

/** The headless shell comes first, since a full Chromium also renders its own window for each visit. */
const PATHS = [
  '/usr/bin/chromium-headless-shell',
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
] as const
const PATH = process.env.CHROMIUM_PATH ?? PATHS.find(path => existsSync(path))

/** Tests without it are listed as not run. */
export const hasChromium: boolean = PATH !== undefined

export async function startBrowser(): Promise<Browser> {
  // As root, and in containers, there is no sandbox.
  return chromium.launch({ ...(PATH !== undefined && { executablePath: PATH }), args: ['--no-sandbox'] })
}

export interface Visit extends AsyncDisposable {
  readonly page: Page
  readonly context: BrowserContext
  /** What the browser has complained about: the policy of the page, exceptions, wrong markup. */
  readonly complaints: readonly string[]
  /** `#/groups/orders/packing` */
  open(address: string): Promise<void>
}

interface VisitOptions extends BrowserContextOptions {
  /** Default: that of the first administrator, if the cluster asks who calls. */
  readonly token?: string
  /** Node 1 by default. */
  readonly node?: number
}

/** Calls fail while nodes are down, and where somebody may not do something: the page says so. */
const EXPECTED = /Failed to load resource/

export async function visit(browser: Browser, cluster: TestCluster, options: VisitOptions = {}): Promise<Visit> {
  const { token = cluster.access.token, node = 1, ...others } = options
  const context = await browser.newContext({ ignoreHTTPSErrors: true, acceptDownloads: true, ...others })
  context.setDefaultTimeout(Number(process.env.BROWSER_MS ?? 30_000))
  const url = cluster.urls[node - 1]!
  if (typeof token === 'string' && token !== '')
    await context.addInitScript(
      `if (location.protocol !== 'about:') sessionStorage.setItem('millrace-token /', ${JSON.stringify(token)})`,
    )
  const page = await context.newPage()
  const complaints: string[] = []
  page.on('console', message => {
    if (message.type() === 'error' && !EXPECTED.test(message.text())) complaints.push(message.text())
  })
  page.on('pageerror', error => complaints.push(String(error.stack)))
  page.on('dialog', dialog => {
    complaints.push(`a script ran: ${dialog.message()}`)
    void dialog.dismiss()
  })
  return {
    page,
    context,
    complaints,
    open: async address => {
      // Otherwise only the fragment would change, and what is open would stay.
      await page.goto('about:blank')
      await page.goto(`${url}/${address}`)
      await page.locator('main h1').waitFor()
    },
    [Symbol.asyncDispose]: () => context.close(),
  }
}

/** Waits until a live view shows new records. Its first answer decides which are new, and its text appears before that. */
export async function liveViewStarted(page: Page): Promise<void> {
  await page.getByText('came since you look').waitFor()
  await page.waitForResponse(
    response => response.ok() && response.url().endsWith('/SearchRecords') && response.request().postDataJSON().live,
  )
}
