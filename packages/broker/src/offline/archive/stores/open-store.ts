/** Chooses the store of an archive by its address. */
import { FileStore } from './file-store.ts'
import type { ObjectStore } from './object-store.ts'
import { openCredentials } from './s3-credentials.ts'
import { bucketLocation } from './s3-location.ts'
import { S3Store } from './s3-store.ts'
import { parseStoreAddress } from './store-address.ts'

/**
 * Opens `s3://BUCKET/PREFIX`, `file:///FOLDER` or `file://./FOLDER`. It does not contact the store.
 * @throws BackupError INVALID_STORE
 */
export async function openStore(address: string, env: NodeJS.ProcessEnv): Promise<ObjectStore> {
  const parsed = parseStoreAddress(address)
  if (parsed.kind === 'file') return new FileStore(address, parsed.folder)
  return new S3Store(address, bucketLocation(parsed, env), await openCredentials(env))
}
