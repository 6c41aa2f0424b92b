/** Reads the two XML documents of S3 that the store needs: a page of a listing and an error. */
import type { StoredObject } from './object-store.ts'

export interface ListingPage {
  /** The names are whole keys. */
  readonly objects: readonly StoredObject[]
  /** Undefined on the last page. */
  readonly nextToken: string | undefined
}

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" }

/** The text of the first element of this name. */
export function textOf(xml: string, element: string): string | undefined {
  const text = new RegExp(`<${element}>([^<]*)</${element}>`).exec(xml)?.[1]
  return text?.replace(/&(?:#(x[\da-fA-F]{1,5}|\d{1,6})|(amp|lt|gt|quot|apos));/g, (_, number?: string, name = '') =>
    number === undefined ? ENTITIES[name]! : String.fromCodePoint(Number(`0${number}`)),
  )
}

/** @returns undefined if the page is incomplete. Accepting a part of it would make objects look deleted. */
export function parseListing(xml: string): ListingPage | undefined {
  if (!xml.trimEnd().endsWith('</ListBucketResult>')) return undefined
  const objects: StoredObject[] = []
  for (const entry of xml.split('<Contents>').slice(1)) {
    const name = textOf(entry, 'Key')
    const bytes = Number(textOf(entry, 'Size'))
    const modifiedMs = Date.parse(textOf(entry, 'LastModified') ?? '')
    if (name === undefined || Number.isNaN(bytes) || Number.isNaN(modifiedMs)) return undefined
    objects.push({ name, bytes, modifiedMs })
  }
  if (textOf(xml, 'IsTruncated') !== 'true') return { objects, nextToken: undefined }
  const nextToken = textOf(xml, 'NextContinuationToken')
  return nextToken ? { objects, nextToken } : undefined
}
