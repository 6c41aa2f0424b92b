/** The Access page: lists, creates and revokes identities. */
import type { VNode } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { base64Of } from '../base/bytes.ts'
import { call } from '../base/call.ts'
import { clock } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import { Button, CopyButton } from '../parts/button.tsx'
import { Dialog, FormDialog } from '../parts/dialog.tsx'
import { ACTIONS, Heads } from '../parts/heads.tsx'
import { Field, Freshness, Title } from '../parts/sheet.tsx'
import { grantText, isLastAdministrator, parseGrants, words } from './grants.ts'
import { RevokedAccounts } from './revoked-accounts.tsx'

const COLUMNS = [
  { title: 'Name' },
  { title: 'May' },
  { title: 'Last used', isMinor: true },
  { title: 'Ends', isMinor: true },
  ACTIONS,
]

export function AccessPage(): VNode {
  const polled = usePoll(signal => call('AccessService', 'listIdentities', {}, signal), 'identities', 10_000)
  const [isCreating, setCreating] = useState(false)
  const [revoked, setRevoked] = useState<string>()
  const identities = polled.data?.identities ?? []
  const close = (): void => {
    setCreating(false)
    setRevoked(undefined)
    polled.reload()
  }
  return (
    <>
      <Title actions={<Button onClick={() => setCreating(true)}>Create a token…</Button>}>Access</Title>
      <section class="sheet scroll" aria-label="Identities">
        <Freshness {...polled} />
        {polled.data !== undefined && identities.length === 0 && (
          <p class="empty">No identities. Without `auth.enabled`, everybody may do everything.</p>
        )}
        {identities.length > 0 && (
          <table>
            <Heads columns={COLUMNS} />
            <tbody>
              {identities.map(({ name, grants, usesCertificate, signerKey, lastUsedDay, expireTime }) => (
                <tr key={name}>
                  <td>
                    {name} {usesCertificate && <span class="soft">certificate</span>}
                    {Boolean(signerKey) && <span class="soft">signer</span>}
                  </td>
                  <td class="code">{grants.map(grantText).join(' ')}</td>
                  <td class="minor">
                    {lastUsedDay === undefined
                      ? '–'
                      : clock(lastUsedDay * 86_400_000, 'minutes', true).slice(0, -6) || 'today'}
                  </td>
                  <td class="minor">{expireTime === undefined ? 'never' : clock(expireTime, 'minutes')}</td>
                  <td class="n">
                    <Button label={`Revoke ${name}`} onClick={() => setRevoked(name)}>
                      Revoke…
                    </Button>
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
      </section>
      {polled.data !== undefined && <RevokedAccounts {...polled.data} onChange={polled.reload} />}
      {isCreating && <CreateDialog onClose={close} />}
      {revoked !== undefined && (
        <FormDialog
          title={`Revoke ${revoked}`}
          action="Revoke"
          isDangerous
          typed={revoked}
          command={['tokens', 'revoke', revoked]}
          onSubmit={() => call('AccessService', 'revokeIdentity', { name: revoked })}
          onClose={close}
        >
          <p>
            Its token, its certificate, or the tokens that it signed are refused from now on, also on connections that
            are open.
          </p>
          {isLastAdministrator(revoked, identities) && (
            <p class="bad">This is the last administrator. Only the certificate of a node can make another one then.</p>
          )}
        </FormDialog>
      )}
    </>
  )
}

/** Generates the token in the browser, and sends only its hash to the cluster. */
function CreateDialog({ onClose }: { readonly onClose: () => void }): VNode {
  const [name, setName] = useState('')
  const [allowed, setAllowed] = useState('')
  const [token, setToken] = useState<string>()
  // The form closes itself on success, but this component must stay mounted to show the token.
  const isDone = useRef(false)
  const grants = parseGrants(allowed)
  const create = async (): Promise<void> => {
    const made = newToken()
    const hash = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(made))
    const identity = { name, ...(grants !== undefined && { grants }) }
    await call('AccessService', 'createIdentity', { identity, tokenHash: base64Of(new Uint8Array(hash)) })
    isDone.current = true
    setToken(made)
  }
  if (token !== undefined) {
    return (
      <Dialog title={`The token of ${name}`} onClose={onClose} wide>
        <p>It is shown only now. Keep it like a password.</p>
        <div class="command">
          <code>{token}</code>
          <CopyButton text={token} />
        </div>
        <div class="actions">
          <button type="button" class="main" onClick={onClose}>
            Done
          </button>
        </div>
      </Dialog>
    )
  }
  const hasCrypto = crypto.subtle !== undefined
  const missing = [
    ...(hasCrypto ? [] : ['open this page by https, or use the command']),
    ...(name === '' ? ['it needs a name'] : []),
    ...(grants === undefined ? ['enter valid permissions'] : []),
  ]
  return (
    <FormDialog
      title="Create a token"
      action="Create"
      missing={missing[0]}
      command={['tokens', 'create', name || 'NAME', ...words(allowed).flatMap(grant => ['--allow', grant])]}
      onSubmit={create}
      onClose={() => isDone.current || onClose()}
    >
      <Field label="Name" value={name} onInput={setName} placeholder="shop" required />
      <Field
        label="May"
        value={allowed}
        onInput={setAllowed}
        placeholder="append:orders consume:orders/billing"
        hint="append, read, consume, manage or erase with topics, as in read:orders.*; monitor; backup; administer"
      />
    </FormDialog>
  )
}

function newToken(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(32))
  return `millrace_${base64Of(bytes).replaceAll('+', '-').replaceAll('/', '_').replace(/=+$/, '')}`
}
