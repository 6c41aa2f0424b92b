import type { Broker } from '@millrace/broker'

/** Calls an HTTP route of the group `g` of the topic `jobs`. */
export async function callGroup({ url }: Broker, method: string, path: string, body?: object) {
  const init = { method, ...(body !== undefined && { body: JSON.stringify(body) }) }
  return JSON.parse(await (await fetch(`${url}/v1/topics/jobs/groups/g/${path}`, init)).text())
}
