/** Accounts of OpenID providers that are locked out. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { call } from '../base/call.ts'
import { clock } from '../base/time.ts'
import type { Answer } from '../base/wire.ts'
import { Button } from '../parts/button.tsx'
import { FormDialog } from '../parts/dialog.tsx'
import { ACTIONS, Heads } from '../parts/heads.tsx'
import { Field, Sheet } from '../parts/sheet.tsx'

const COLUMNS = [{ title: 'Account' }, { title: 'Since', isMinor: true }, ACTIONS]

interface RevokedAccountsProps extends Pick<Answer<'AccessService', 'listIdentities'>, 'revokedAccounts' | 'issuers'> {
  readonly onChange: () => void
}

/** Renders nothing if the cluster has no OpenID provider and no revoked accounts. */
export function RevokedAccounts({ revokedAccounts, issuers, onChange }: RevokedAccountsProps): VNode | null {
  const [isRevoking, setRevoking] = useState(false)
  const [readmitted, setReadmitted] = useState<string>()
  const close = (): void => {
    setRevoking(false)
    setReadmitted(undefined)
    onChange()
  }
  if (issuers.length === 0 && revokedAccounts.length === 0) return null
  return (
    <>
      <Sheet
        title="Revoked accounts"
        actions={issuers.length > 0 && <Button onClick={() => setRevoking(true)}>Revoke an account…</Button>}
      >
        {revokedAccounts.length === 0 ? (
          <p class="empty">No account is revoked.</p>
        ) : (
          <table>
            <Heads columns={COLUMNS} />
            <tbody>
              {revokedAccounts.map(({ name, revokeTime }) => (
                <tr key={name}>
                  <td class="text">{name}</td>
                  <td class="minor time">{clock(revokeTime, 'minutes')}</td>
                  <td class="n">
                    <Button label={`Readmit ${name}`} onClick={() => setReadmitted(name)}>
                      Readmit…
                    </Button>
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
      </Sheet>
      {isRevoking && <RevokeDialog issuer={issuers[0]!} onClose={close} />}
      {readmitted !== undefined && (
        <FormDialog
          title={`Readmit ${readmitted}`}
          action="Readmit"
          command={['tokens', 'readmit', readmitted]}
          onSubmit={() => call('AccessService', 'readmitAccount', { name: readmitted })}
          onClose={close}
        >
          <p>Its tokens count again, also earlier ones that have not ended.</p>
        </FormDialog>
      )}
    </>
  )
}

function RevokeDialog({ issuer, onClose }: { readonly issuer: string; readonly onClose: () => void }): VNode {
  const [text, setText] = useState('')
  // Pasted whitespace would otherwise name a different account.
  const name = text.trim()
  return (
    <FormDialog
      title="Revoke an account"
      action="Revoke"
      isDangerous
      wide
      // A name without # denotes an identity, which this dialog would delete without the usual confirmation.
      missing={/#./.test(name) ? undefined : 'it needs ISSUER#SUB'}
      command={['tokens', 'revoke', name]}
      onSubmit={() => call('AccessService', 'revokeIdentity', { name })}
      onClose={onClose}
    >
      <p>Its tokens are refused until it is readmitted, also new ones, and on connections that are open.</p>
      <Field
        label="Account"
        value={text}
        onInput={setText}
        placeholder={`${issuer}#SUB`}
        hint='ISSUER#SUB, as "who" in the audit log. SUB is the claim sub: a user name locks nobody out'
      />
    </FormDialog>
  )
}
