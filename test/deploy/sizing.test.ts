/** The files of deploy/ give a node what docs/operate/sizing.md recommends. */
import { expect, test } from 'vitest'
import { MEMORY_BYTES_MIN } from '../../packages/broker/src/core/storage/host-warnings.ts'
import { composeServices, documentsIn, textOf } from './deploy-files.ts'

const page = textOf('../docs/operate/sizing.md').replace(/\s+/g, ' ')
const [, requestGib, limitGib, files = ''] =
  /one core, (\d+) GiB of memory with a limit of (\d+) GiB, and ([\d,]+) open files/.exec(page) ?? []
const openFiles = Number(files.replace(',', ''))

test('the page names the limit below which a node warns', () => {
  expect(page).toContain(`at least ${MEMORY_BYTES_MIN / 1_048_576} MiB`)
})

test('Kubernetes requests a core and memory, and limits only the memory', () => {
  const [container] = documentsIn('kubernetes/statefulset.yaml')[0].spec.template.spec.containers
  expect(container.resources).toEqual({
    requests: { cpu: '1', memory: `${requestGib}Gi` },
    limits: { memory: `${limitGib}Gi` },
  })
})

test.each([1, 2, 3])('Compose limits the memory and open files of node %d', node => {
  expect(composeServices[`node-${node}`]).toMatchObject({ mem_limit: `${limitGib}g`, ulimits: { nofile: openFiles } })
})

test('systemd limits the open files, and suggests the limit of memory', () => {
  const lines = textOf('millrace.service').split('\n')
  expect(lines).toContain(`LimitNOFILE=${openFiles}`)
  expect(lines).toContain(`#MemoryMax=${limitGib}G`)
})
