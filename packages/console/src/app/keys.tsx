/** Single-key shortcuts. They can be disabled, since they conflict with some screen readers. */
import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { Dialog } from '../parts/dialog.tsx'

const KEY = 'millrace-keys'
const KEYS = [
  ['/', 'Find a topic or group'],
  ['j', 'Next row'],
  ['k', 'Row before'],
  ['Enter', 'Open the row'],
  ['Esc', 'Close'],
  ['?', 'These keys'],
] as const

export function Keys(): VNode | null {
  const [isShown, setShown] = useState(false)
  const [isOff, setOff] = useState(() => localStorage.getItem(KEY) === 'off')
  useEffect(() => {
    const press = (event: KeyboardEvent): void => {
      const isTyping = event.target instanceof Element && event.target.closest('input, textarea, select') !== null
      // Look for an open dialog instead of checking the focus, which leaves a dialog when the focused button is
      // removed.
      const isInDialog = document.querySelector('dialog[open]') !== null
      if (isOff || isTyping || isInDialog || event.ctrlKey || event.metaKey || event.altKey) return
      if (event.key === '/') document.getElementById('find')?.focus()
      else if (event.key === '?') setShown(true)
      else if (event.key === 'j') moveBy(1)
      else if (event.key === 'k') moveBy(-1)
      else if (event.key === 'Escape') document.querySelector<HTMLElement>('.close')?.click()
      else return
      event.preventDefault()
    }
    addEventListener('keydown', press)
    return () => removeEventListener('keydown', press)
  }, [isOff])
  if (!isShown) return null
  const change = (): void => {
    localStorage.setItem(KEY, isOff ? 'on' : 'off')
    setOff(!isOff)
  }
  return (
    <Dialog title="Keys" onClose={() => setShown(false)}>
      <dl class="keys">
        {KEYS.map(([key, meaning]) => (
          <div key={key}>
            <dt>
              <kbd>{key}</kbd>
            </dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
      <label class="check">
        <input type="checkbox" checked={!isOff} onChange={change} />
        Use these keys
      </label>
      <div class="actions">
        <button type="button" class="main" onClick={() => setShown(false)}>
          Close
        </button>
      </div>
    </Dialog>
  )
}

/** Moves the keyboard focus among the list rows of the current console page. */
function moveBy(step: number): void {
  const rows = [...document.querySelectorAll<HTMLElement>('main [data-row]')]
  const at = rows.indexOf(document.activeElement as HTMLElement)
  rows[at === -1 ? 0 : Math.min(rows.length - 1, Math.max(0, at + step))]?.focus()
}
