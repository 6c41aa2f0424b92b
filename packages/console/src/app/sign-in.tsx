/** The sign-in page: a token field, and a button for the cluster's OpenID provider if it has one. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { account, forgetTokens, hasEnded } from '../auth/account.ts'
import { hostOf, type ProviderSettings } from '../auth/provider.ts'
import { type Notice, signIn, signOut } from '../auth/redirects.ts'
import { keepToken, token } from '../auth/token.ts'
import { type CallError, providerSettings } from '../base/call.ts'
import { usePoll } from '../base/use-poll.ts'
import { ActionButton } from '../parts/button.tsx'
import { Mark } from './header.tsx'

interface SignInProps {
  /** The error with which the node rejected the caller. */
  readonly error: CallError
  readonly notice: Notice
  readonly onNotice: (notice: Notice) => void
  readonly onSignedIn: () => void
}

export function SignIn({ error, notice, onNotice, onSignedIn }: SignInProps): VNode {
  const [text, setText] = useState('')
  const offer = usePoll(providerSettings, 'provider', 0)
  const { data: provider } = offer
  const problem = notice ?? (token() === '' ? undefined : refusalOf(error))
  const submit = (event: Event): void => {
    event.preventDefault()
    forgetTokens()
    keepToken(text.trim())
    onNotice(undefined)
    onSignedIn()
  }
  // Wait for the provider settings, so that the provider's button does not shift the layout.
  if (offer.atMs === 0 && offer.error === undefined) return <main />
  return (
    <main class="sign-in">
      <form class="sheet" onSubmit={submit}>
        <h1>
          <Mark />
          Millrace
        </h1>
        {problem !== undefined && (
          <p class="bad" role="alert">
            {problem}
          </p>
        )}
        {provider !== undefined && <ProviderButtons provider={provider} onNotice={onNotice} />}
        <label>
          Token
          <input
            type="password"
            autocomplete="off"
            required
            value={text}
            onInput={event => setText(event.currentTarget.value)}
          />
        </label>
        <button type="submit" class={provider === undefined ? 'main' : undefined}>
          Sign in
        </button>
        <p class="soft">
          An administrator makes one: <code>millrace tokens create NAME --allow read:orders</code>. It stays in this tab
          only.
        </p>
      </form>
    </main>
  )
}

function refusalOf({ code, message }: CallError): string {
  const current = account()
  if (current === undefined) return message
  const host = hostOf(current.provider)
  if (code === 'PERMISSION_DENIED') return `You are signed in at ${host}, but ${message}`
  if (code !== 'UNAUTHENTICATED') return message
  return hasEnded(current)
    ? `Your sign-in at ${host} has ended.`
    : `The cluster refuses the token from ${host}: ${message}`
}

interface ProviderButtonsProps {
  readonly provider: ProviderSettings
  readonly onNotice: (notice: Notice) => void
}

function ProviderButtons({ provider, onNotice }: ProviderButtonsProps): VNode {
  return (
    <>
      <ActionButton kind="main" onClick={() => signIn(provider).then(onNotice)}>
        Sign in with {hostOf(provider)}
      </ActionButton>
      {account() !== undefined && (
        <ActionButton onClick={() => signOut(provider).then(onNotice)}>Sign in as somebody else</ActionButton>
      )}
      <p class="or">or</p>
    </>
  )
}
