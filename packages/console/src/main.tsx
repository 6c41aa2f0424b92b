/** Entry point of the web console. */
import { render } from 'preact'
import { App } from './app/app.tsx'
import { startRenewals } from './auth/account.ts'
import { resume } from './auth/redirects.ts'

startRenewals()
render(<App firstNotice={await resume()} />, document.body)
