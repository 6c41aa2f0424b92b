/** The console's navigation bar. */
import type { VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { token } from '../auth/token.ts'
import { visible } from '../base/bytes.ts'
import { call } from '../base/call.ts'
import { link } from '../base/link.ts'
import { go, type Place } from '../base/place.ts'
import { count } from '../base/quantities.ts'
import { usePoll } from '../base/use-poll.ts'
import { type Caller, missingIn } from '../parts/session.tsx'

interface HeaderProps {
  readonly place: Place
  readonly caller: Caller
  readonly utc: boolean
  readonly onUtc: () => void
  readonly onSignOut: () => void
}

export function Header({ place, caller, utc, onUtc, onSignOut }: HeaderProps): VNode {
  const [current = ''] = place.path
  const { data: troubled } = usePoll(
    signal => call('ConsoleService', 'listGroupRows', { page: { size: 1 }, needsAttention: true }, signal),
    'attention',
    15_000,
  )
  const pages = [
    ['', 'Overview'],
    ['topics', 'Topics'],
    ['groups', 'Groups'],
    ...(missingIn(caller, '', 'monitor') === undefined
      ? [
          ['nodes', 'Nodes'],
          ['activity', 'Activity'],
        ]
      : []),
    ...(caller.identity !== '' && missingIn(caller, '', 'administer') === undefined ? [['access', 'Access']] : []),
  ] as const
  const total = troubled?.total ?? 0
  const nav = useRef<HTMLElement>(null)
  useEffect(() => {
    // On a phone, the current navigation link may be off screen.
    nav.current!.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'center' })
  }, [current, total > 0])
  return (
    <header class="top">
      <button type="button" class="skip" onClick={() => document.getElementById('main')?.focus()}>
        To the content
      </button>
      <a class="mark" href="#/">
        <Mark />
        Millrace
      </a>
      {caller.label !== '' && <span class="cluster">{caller.label}</span>}
      <nav ref={nav} class="nav" aria-label="Pages">
        {pages.map(([name, title]) => (
          <a key={name} href={link(name === '' ? [] : [name!])} aria-current={name === current ? 'page' : undefined}>
            {title} {name === 'groups' && total > 0 && <b title="need attention">{count(total)}</b>}
          </a>
        ))}
      </nav>
      <FindField />
      <button type="button" class="who" title={utc ? 'Show local time' : 'Show UTC'} onClick={onUtc}>
        {utc ? 'UTC' : 'Local time'}
      </button>
      {caller.identity !== '' && <Who caller={caller} onSignOut={onSignOut} />}
    </header>
  )
}

function Who({ caller: { identity, username }, onSignOut }: Pick<HeaderProps, 'caller' | 'onSignOut'>): VNode {
  if (token() === '') return <span class="soft wide">{identity}</span>
  // An account is named by its OpenID issuer and subject: ISSUER#SUB.
  const name = username || identity.slice(identity.indexOf('#') + 1)
  return (
    <button type="button" class="out" title={`Sign out ${visible(identity)}`} onClick={onSignOut}>
      <span class="wide">
        <span class="cut">{visible(name)}</span>:{' '}
      </span>
      sign out
    </button>
  )
}

function FindField(): VNode {
  const [text, setText] = useState('')
  return (
    <search class="find">
      <form
        onSubmit={event => {
          event.preventDefault()
          go(link(['find'], { filter: text }))
          setText('')
          document.getElementById('main')?.focus()
        }}
      >
        <input
          id="find"
          type="search"
          aria-label="Find a topic or group"
          placeholder="Find a topic or group   /"
          value={text}
          onInput={event => setText(event.currentTarget.value)}
        />
      </form>
    </search>
  )
}

export function Mark(): VNode {
  return (
    <svg width="20" height="20" viewBox="0 0 20 20" aria-hidden="true">
      <circle cx="10" cy="8.5" r="5.2" />
      <path d="M10 3.3V1M10 13.7V16M4.8 8.5H2.5M15.2 8.5h2.3M6.3 4.8 4.7 3.2M13.7 4.8l1.6-1.6M1.5 18.6c1.7-1.3 3-1.3 4.3 0 1.4 1.3 2.9 1.3 4.2 0 1.3-1.3 2.9-1.3 4.2 0 1.3 1.3 2.7 1.3 4.3 0" />
    </svg>
  )
}
