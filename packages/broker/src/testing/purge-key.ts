import { expect } from 'vitest'

/** Erases a key over HTTP, and waits until the records of its partition have left the log for kept files. */
export async function purgeKey(url: string, topic: string, key: string): Promise<void> {
  const path = `${url}/v1/topics/${topic}`
  expect((await fetch(`${path}/erase?key=${key}&now=true`, { method: 'POST' })).status).toBe(202)
  await expect.poll(async () => (await fetch(`${path}/erasure?key=${key}`)).json()).toMatchObject({ state: 'done' })
}
