/** The dialog for a consumer group's retry settings and limits. */

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { pathOf, route } from '../base/call.ts'
import { editedNames } from '../base/edits.ts'
import { go } from '../base/place.ts'
import { durationWord, parseDuration, shortDuration } from '../base/quantities.ts'
import { FormDialog } from '../parts/dialog.tsx'
import { Field } from '../parts/sheet.tsx'
import type { Described, GroupName } from './group-name.ts'

interface GroupSettingsProps {
  readonly name: GroupName
  readonly described: Described
  readonly missing: string | undefined
  readonly onClose: () => void
}

const ORDERS: Readonly<Record<string, string>> = {
  CONSUMER_ORDER_UNSPECIFIED: 'Records of one key are handled one after the other.',
  CONSUMER_ORDER_NONE: 'Records are handled in any order.',
  CONSUMER_ORDER_PARTITION: 'Records of a partition are handled one after the other.',
}

const SETTINGS = {
  attemptsMax: { flag: '--attempts', parse: Number },
  backoffMinMs: { flag: '--backoff-min', parse: parseDuration },
  backoffMaxMs: { flag: '--backoff-max', parse: parseDuration },
  deathsMax: { flag: '--deaths', parse: Number },
  ratePerSecond: { flag: '--rate-per-second', parse: Number },
  keyConcurrency: { flag: '--key-concurrency', parse: Number },
  keyRatePerSecond: { flag: '--key-rate-per-second', parse: Number },
}

export function GroupSettingsDialog({ name, described, missing, onClose }: GroupSettingsProps): VNode {
  const { topic, group } = name
  const { order, settings } = described.group!
  const [opened] = useState({
    attemptsMax: String(settings!.attemptsMax),
    backoffMinMs: shortDuration(settings!.backoffMinMs ?? 0),
    backoffMaxMs: shortDuration(settings!.backoffMaxMs ?? 0),
    deathsMax: String(settings!.deathsMax),
    ratePerSecond: String(settings!.ratePerSecond ?? 0),
    keyConcurrency: String(settings!.keyConcurrency ?? 0),
    keyRatePerSecond: String(settings!.keyRatePerSecond ?? 0),
  })
  const [texts, setTexts] = useState(opened)
  const [openedLetters] = useState({
    topic: settings!.deadLetters?.topic ?? '',
    drop: settings!.deadLetters?.drop === true,
  })
  const [letters, setLetters] = useState(openedLetters)
  const [passParked, setPassParked] = useState(settings!.passParked === true)
  const [openedPassParked] = useState(passParked)
  const [isDeleting, setDeleting] = useState(false)
  const path = `topics/${pathOf(topic)}/groups/${pathOf(group)}`
  const edited = editedNames(opened, texts)
  const values = Object.fromEntries(edited.map(setting => [setting, SETTINGS[setting].parse(texts[setting])]))
  const letterTopic = letters.topic.trim()
  const hasNewLetters = editedNames(openedLetters, letters).length > 0
  const deadLetters = letterTopic === '' ? null : { topic: letterTopic, drop: letters.drop }
  const letterFlags = deadLetters
    ? ['--dead-letters', letterTopic, ...(letters.drop ? ['--drop'] : [])]
    : ['--no-dead-letters']
  const hasNewPassParked = passParked !== openedPassParked
  const changes = { ...values, ...(hasNewLetters && { deadLetters }), ...(hasNewPassParked && { passParked }) }
  const input = (setting: keyof typeof SETTINGS) => ({
    value: texts[setting],
    onInput: (text: string) => setTexts(before => ({ ...before, [setting]: text })),
  })
  const wrong = Object.values(values).some(value => value === undefined || Number.isNaN(value))
  const wordOf = (setting: keyof typeof SETTINGS): string =>
    setting.endsWith('Ms') ? durationWord(texts[setting]) : texts[setting]
  if (isDeleting) return <DeleteGroupDialog name={name} missing={missing} onClose={onClose} />
  return (
    <FormDialog
      title={`Settings of ${group}`}
      action="Save"
      missing={missing ?? (wrong ? 'a value cannot be read' : undefined)}
      command={[
        'groups',
        'alter',
        topic,
        group,
        ...edited.flatMap(setting => [SETTINGS[setting].flag, wordOf(setting)]),
        ...(hasNewLetters ? letterFlags : []),
        ...(hasNewPassParked ? [passParked ? '--pass-parked' : '--no-pass-parked'] : []),
      ]}
      onSubmit={() => route('PATCH', path, changes)}
      onClose={onClose}
    >
      <p class="soft">{ORDERS[order]} That and its start stay as they are.</p>
      <Field label="Attempts" {...input('attemptsMax')} hint="After so many failures a record is parked" />
      <div class="pair">
        <Field label="First wait" {...input('backoffMinMs')} hint="Doubles with each failure" />
        <Field label="Longest wait" {...input('backoffMaxMs')} />
      </div>
      <div class="pair">
        <Field label="Lost workers" {...input('deathsMax')} hint="After so many a record is parked" />
        <Field label="Records a second" {...input('ratePerSecond')} hint="0: any number" />
      </div>
      {order !== 'CONSUMER_ORDER_PARTITION' && (
        <div class="pair">
          <Field label="Rate of one key" {...input('keyRatePerSecond')} hint="In a second; 0: any number" />
          {order === 'CONSUMER_ORDER_NONE' && (
            <Field label="Concurrency of one key" {...input('keyConcurrency')} hint="Of all workers; 0: any number" />
          )}
        </div>
      )}
      {order !== 'CONSUMER_ORDER_NONE' && (
        <label class="check">
          <input type="checkbox" checked={passParked} onChange={() => setPassParked(!passParked)} />
          Let later records pass a parked one
        </label>
      )}
      <Field
        label="Topic for dead letters"
        value={letters.topic}
        onInput={text => setLetters({ ...letters, topic: text })}
        hint="Gets a copy of each parked record; empty: none"
      />
      {deadLetters !== null && (
        <label class="check">
          <input
            type="checkbox"
            checked={letters.drop}
            onChange={() => setLetters({ ...letters, drop: !letters.drop })}
          />
          Drop a parked record with its letter
        </label>
      )}
      <p>
        <button type="button" class="link bad" onClick={() => setDeleting(true)}>
          Delete this group…
        </button>
      </p>
    </FormDialog>
  )
}

function DeleteGroupDialog({ name: { topic, group }, missing, onClose }: Omit<GroupSettingsProps, 'described'>): VNode {
  return (
    <FormDialog
      title={`Delete ${group}`}
      action="Delete"
      isDangerous
      typed={group}
      missing={missing}
      command={['groups', 'delete', topic, group]}
      onSubmit={async () => {
        await route('DELETE', `topics/${pathOf(topic)}/groups/${pathOf(group)}`)
        go('#/groups')
      }}
      onClose={onClose}
    >
      <p>Its workers end, and nobody knows any more which records it has done. The records of {topic} stay.</p>
    </FormDialog>
  )
}
